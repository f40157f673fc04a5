/** Builds the API's reports about the groups and their leaders. */
import type { PlacementDecision } from "@coterie/locality"
import { asOfNow } from "@coterie/locality/internal/core/currentDecision"
import { Membership } from "@coterie/membership"
import { Effect, Result } from "effect"

import { EngineUnavailable, NotThere } from "../../../api/problems.ts"
import { polledGroup } from "../../../engines/EngineHealth.ts"
import type { AgentObservation, GroupObservation } from "../../../engines/groups/Observation.ts"
import { readGroup } from "../../../engines/groups/readGroups.ts"
import type { LeaderReport } from "../../../runtime/election/responses.ts"
import { Groups } from "../Groups.ts"
import type { LeaderPlacer } from "../LeaderPlacer.ts"
import type { GroupReport, GroupsReport } from "../responses.ts"
import { asOfObservations } from "./storeReport.ts"

/**
 * Who leads a group, according to the local engine node, or otherwise to the other agents. Fails with `NotThere` for an
 * unknown group, and with `EngineUnavailable` if no agent knows.
 */
export const groupLeaderReport = Effect.fnUntraced(function* (group: string) {
  const head = { schema: "leader/v1", group } as const
  const { engine } = yield* Groups
  const status = engine && (yield* Effect.result(readGroup(engine, group)))
  if (status !== undefined && Result.isSuccess(status)) {
    const { leader, self, term } = status.success
    return { ...head, self, leader, term, isLeader: leader === self } satisfies LeaderReport
  }
  const { leader, term } = (yield* polledGroup(group)) ?? {}
  if (leader !== undefined)
    return { ...head, self: (yield* Membership).self, leader, term, isLeader: false } satisfies LeaderReport
  if (status === undefined)
    return yield* new NotThere({
      detail: `no agent manages an engine with a group ${group}; coterie groups lists them`
    })
  const { detail, kind } = status.failure
  return yield* kind === "UnknownGroup" ? new NotThere({ detail }) : new EngineUnavailable({ detail })
})

/** Every group of the engine, as this agent has observed it. */
export const groupsReport = Effect.fnUntraced(function* (
  own: AgentObservation,
  engine: string | undefined,
  placer: Effect.Effect<LeaderPlacer | undefined>
): Effect.fn.Return<GroupsReport> {
  const { agent: node, trouble, unlisted } = own
  const head = { schema: "groups/v1", node, asOf: yield* asOfObservations([own]) } as const
  if (engine === undefined) return { ...head, groups: [] } satisfies GroupsReport
  if (trouble !== undefined) return { ...head, engine, groups: [], error: trouble.detail }
  const latest = yield* (yield* placer)?.latest ?? Effect.undefined
  const groups = own.groups.map((observed) => groupReport(observed, latest?.get(observed.group)))
  return { ...head, engine, groups, ...(unlisted !== undefined && { missing: `at ${node}, ${unlisted}` }) }
})

const groupReport = (observed: GroupObservation, latest: PlacementDecision | undefined): GroupReport => {
  const { electing, group, leader, nonVoters, self = "", term, trouble, voters } = observed
  if (trouble !== undefined) return { group, electing: false, voters: [], nonVoters: [], error: trouble.detail }
  // The newest decision may be about an earlier leader.
  const decision = latest && asOfNow(latest, { electing, group, leader, nonVoters, self, term, voters })
  return {
    group,
    self,
    leader,
    term,
    electing,
    voters: voters.map(({ address, id }) => ({ id, address, rttMs: decision?.row[id] })),
    nonVoters,
    decision
  }
}
