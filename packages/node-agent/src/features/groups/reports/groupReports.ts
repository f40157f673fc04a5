/** The groups and their leaders, in the shapes of the API. */
import { ConsensusError, type ConsensusGroups } from "@coterie/election"
import type { Decision } from "@coterie/locality"
import { asOfNow } from "@coterie/locality/core/overtaken"
import { Membership } from "@coterie/membership"
import { Effect, Result } from "effect"

import { EngineUnavailable, NotThere } from "../../../api/problems.ts"
import { asOf } from "../../../api/responses.ts"
import type { LeaderReport } from "../../../runtime/election/responses.ts"
import {
  engineTimeout,
  type GroupReading,
  readGroups,
  silence,
  unlistedGroups
} from "../../../runtime/engines/groups/readGroups.ts"
import { Groups } from "../Groups.ts"
import type { LeaderPlacer } from "../LeaderPlacer.ts"
import type { GroupReport, GroupsReport } from "../responses.ts"

/**
 * Who leads a group, according to the local engine node, or otherwise to the other agents. Fails with `NotThere` for an unknown group,
 * and with `EngineUnavailable` if no agent knows.
 */
export const groupLeaderReport = Effect.fnUntraced(function* (group: string) {
  return yield* leaderBeside(group).pipe(
    Effect.catch((failure) =>
      Effect.filterOrFail(
        leaderHeard(group),
        (report) => report !== undefined,
        () => failure
      )
    )
  )
})

const leaderHeard = Effect.fnUntraced(function* (group: string) {
  const situation = yield* (yield* Groups).observer.situation
  const { leader, term } = situation.groups.find((known) => known.group === group) ?? {}
  if (leader === undefined) return undefined
  return {
    schema: "leader/v1",
    group,
    self: (yield* Membership).self,
    leader,
    term,
    isLeader: false
  } satisfies LeaderReport
})

const leaderBeside = Effect.fnUntraced(function* (group: string) {
  const { engine: consensusGroups } = yield* Groups
  if (consensusGroups === undefined)
    return yield* new NotThere({
      detail: `no agent manages an engine with a group ${group}; coterie groups lists them`
    })
  const status = yield* consensusGroups.status(group).pipe(
    Effect.timeoutOrElse({
      duration: engineTimeout,
      orElse: () => Effect.fail(silence(group))
    }),
    Effect.mapError((error) => {
      if (error instanceof ConsensusError && error.reason._tag === "UnknownGroup")
        return new NotThere({ detail: error.message })
      return new EngineUnavailable({ detail: typeof error === "string" ? error : error.message })
    })
  )
  const { leader, self, term } = status
  return {
    schema: "leader/v1",
    group,
    self,
    leader,
    term,
    isLeader: leader === self
  } satisfies LeaderReport
})

/** Every group of the engine, read from the local engine node. */
export const groupsReport = Effect.fnUntraced(function* (
  node: string,
  consensusGroups: ConsensusGroups["Service"] | undefined,
  placer: Effect.Effect<LeaderPlacer | undefined>
): Effect.fn.Return<GroupsReport> {
  const head = { schema: "groups/v1", node, asOf: yield* asOf } as const
  if (consensusGroups === undefined) return { ...head, groups: [] } satisfies GroupsReport
  const { engine } = consensusGroups
  const latest = yield* (yield* placer)?.latest ?? Effect.undefined
  const read = yield* Effect.result(readGroups(consensusGroups))
  if (Result.isFailure(read)) return { ...head, engine, groups: [], error: read.failure.detail }
  const groups = read.success.map((reading) => groupReport(reading, latest?.get(reading.group)))
  const missing = yield* unlistedGroups(consensusGroups)
  return { ...head, engine, groups, ...(missing !== undefined && { missing: `at ${node}, ${missing}` }) }
})

const groupReport = ({ group, status }: GroupReading, latest: Decision | undefined): GroupReport => {
  if (Result.isFailure(status))
    return { group, electing: false, voters: [], nonVoters: [], error: status.failure.detail }
  const { electing, leader, nonVoters, self, term, voters } = status.success
  // The newest decision may be about an earlier leader.
  const decision = latest && asOfNow(latest, status.success)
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
