/** What this node knows, in the shapes of the API. */
import { ConsensusError } from "@coterie/election"
import type { Decision } from "@coterie/locality"
import { asOfNow } from "@coterie/locality/core/overtaken"
import { monotonicMillis, type Swim } from "@coterie/membership"
import { DateTime, Duration, Effect, Result } from "effect"

import { AgentBlocks } from "../../AgentBlocks.ts"
import { EngineUnavailable, NotThere } from "../../api/problems.ts"
import type {
  DecisionsReport,
  GroupReport,
  GroupsReport,
  LeaderReport,
  MembersReport
} from "../../api/responses.ts"
import { drainingLabel, versionLabel } from "../../runtime/cluster/memberLabels.ts"
import { quorumNow } from "../../runtime/election/quorumNow.ts"
import type { EventLog } from "../../runtime/events/EventLog.ts"
import { serverLabel } from "../slots/core/serverNames.ts"
import { engineTimeout, type GroupReading, readGroups, silence } from "./readGroups.ts"

/** Now, as reports write it. */
export const asOf = Effect.map(DateTime.now, DateTime.formatIso)

/** Every member as this node sees it. */
export const membersReport = Effect.gen(function* () {
  const { config, election, events, membership, reachability, swim } = yield* AgentBlocks
  const leader = election === undefined ? undefined : (yield* election.leadership).leader
  const now = yield* monotonicMillis
  const reasons = swim === undefined ? yield* toldReasons(events) : undefined
  const members = yield* Effect.forEach(
    yield* membership.members,
    Effect.fnUntraced(function* ({ address, id, metadata, sinceMillis, state }) {
      const {
        zone,
        [versionLabel]: version,
        [drainingLabel]: draining,
        [serverLabel]: _server,
        ...tags
      } = metadata
      const self = id === membership.self
      const sinceMs = Math.max(0, Math.round(now - sinceMillis))
      const reach = yield* reachability.reach(id)
      const seen = {
        id,
        self,
        state,
        sinceMs,
        leader: id === leader,
        zone,
        address,
        tags,
        version,
        reach,
        draining: draining !== undefined
      }
      return {
        ...seen,
        ...(swim === undefined ? { reason: reasons?.get(id) } : yield* swimStanding(swim, id))
      }
    })
  )
  return { schema: "members/v1", node: config.node.id, asOf: yield* asOf, members } satisfies MembersReport
})

/** Events among which the last change of each member is looked for. */
const eventsLookedAt = 1000

/** Why each member is in its state, as the events tell it. */
const toldReasons = ({ recent }: EventLog) =>
  Effect.map(
    recent({ limit: eventsLookedAt }),
    (events) =>
      new Map(
        events.flatMap((event) =>
          event._tag === "member" && event.from !== event.to ? [[event.member, event.reason]] : []
        )
      )
  )

/** What SWIM knows of a member besides. */
const swimStanding = Effect.fnUntraced(function* (swim: Swim["Service"], id: string) {
  const trip = yield* swim.rtt(id)
  const { generation, incarnation, reason, suspicion } = (yield* swim.explain(id)) ?? {}
  return {
    generation,
    incarnation,
    rttMs: trip && Math.round(Duration.toMillis(trip.rtt) * 1000) / 1000,
    reason,
    suspicion: suspicion && {
      by: suspicion.accuser,
      confirmedBy: suspicion.confirmedBy,
      leftMs: Math.round(suspicion.leftMillis)
    }
  }
})

/** Who leads the agents. Fails with `NotThere` when they elect nobody. */
export const ownLeaderReport = Effect.gen(function* () {
  const blocks = yield* AgentBlocks
  const { election } = blocks
  if (election === undefined)
    return yield* new NotThere({
      detail:
        "this agent takes part in no election (election.strategy: none); name a group of the engine: coterie leader GROUP, or ?group="
    })
  const { leader, term } = yield* election.leadership
  const isLeader = yield* election.isLeader
  const quorum = yield* quorumNow(election, blocks)
  return {
    schema: "leader/v1",
    self: election.self,
    leader,
    isLeader,
    term,
    quorum
  } satisfies LeaderReport
})

/**
 * Who leads a group of the engine, by the engine node beside this agent; where that one does not tell, as the other agents see it. Fails with
 * `NotThere` for an unknown group, with `EngineUnavailable` when nobody can tell.
 */
export const groupLeaderReport = Effect.fnUntraced(function* (group: string) {
  const blocks = yield* AgentBlocks
  return yield* leaderBeside(blocks, group).pipe(
    Effect.catch((failure) =>
      Effect.filterOrFail(
        leaderHeard(blocks, group),
        (report) => report !== undefined,
        () => failure
      )
    )
  )
})

const leaderHeard = Effect.fnUntraced(function* (
  { config, store }: Pick<AgentBlocks["Service"], "config" | "store">,
  group: string
) {
  const situation = yield* store?.situation ?? Effect.undefined
  const { leader, term } = situation?.groups.find((known) => known.group === group) ?? {}
  if (leader === undefined) return undefined
  return {
    schema: "leader/v1",
    group,
    self: config.node.id,
    leader,
    term,
    isLeader: false
  } satisfies LeaderReport
})

const leaderBeside = Effect.fnUntraced(function* (
  { consensusGroups }: Pick<AgentBlocks["Service"], "consensusGroups">,
  group: string
) {
  if (consensusGroups === undefined)
    return yield* new NotThere({
      detail: `no agent looks after an engine with a group ${group}; coterie groups lists them`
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
export const groupsReport = Effect.gen(function* () {
  const { config, consensusGroups, locality } = yield* AgentBlocks
  const head = { schema: "groups/v1", node: config.node.id, asOf: yield* asOf } as const
  if (consensusGroups === undefined) return { ...head, groups: [] } satisfies GroupsReport
  const { engine } = consensusGroups
  const latest: ReadonlyMap<string, Decision> = locality === undefined ? new Map() : yield* locality.latest
  return yield* Effect.match(readGroups(consensusGroups), {
    onSuccess: (readings): GroupsReport => ({
      ...head,
      engine,
      groups: readings.map((reading) => groupReport(reading, latest.get(reading.group)))
    }),
    onFailure: ({ detail }): GroupsReport => ({ ...head, engine, groups: [], error: detail })
  })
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

/** The latest decisions, newest last. */
export const decisionsReport = Effect.fnUntraced(function* (limit: number) {
  const { config, locality } = yield* AgentBlocks
  const decisions = locality === undefined ? [] : (yield* locality.recent).slice(-limit)
  return { schema: "decisions/v1", node: config.node.id, decisions } satisfies DecisionsReport
})
