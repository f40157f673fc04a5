/**
 * Polls the engine node beside this agent. The other agents request the observation, and get a hint when it changes.
 * While the engine node does not respond, the agent repeats its last observation, marked as old.
 */
import type { ConsensusGroups, GroupStatus } from "@coterie/election"
import type { PlacementDecision } from "@coterie/locality"
import { Membership, monotonicMillis, PeerCalls } from "@coterie/membership"
import { makeChangeHints } from "@coterie/membership/internal/changeHints"
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { Duration, Effect, Result } from "effect"

import { CurrentConfig } from "../../../config/CurrentConfig.ts"
import type { EngineProblem } from "../../../engines/EngineSession.ts"
import { ownReplica, replicaKey } from "../../../engines/groups/core/polledGroups.ts"
import { type AgentObservation, type GroupObservation, observeGroup } from "../../../engines/groups/Observation.ts"
import { readGroups, unlistedGroups } from "../../../engines/groups/readGroups.ts"
import { PeerNetwork } from "../../../peers/PeerNetwork.ts"
import { EventLog } from "../../../runtime/events/EventLog.ts"
import { backgroundAgeMillis, freshMillis, gistOf, readingRestMillis } from "../core/watchPace.ts"
import type { HandOver } from "../history/LeaderChange.ts"
import type { LeaderPlacer } from "../LeaderPlacer.ts"
import { hintCall, observationCall, wishes } from "./peerObservations.ts"
import { findRejectedPeers } from "./rejectedPeers.ts"

/** The engine that an agent observes. */
export interface LocalEngine {
  /** Undefined when this agent manages no engine with groups. */
  readonly engine: ConsensusGroups["Service"] | undefined
  readonly placer: Effect.Effect<LeaderPlacer | undefined>
}

/** Keeps polling, and answers the other agents, until the scope closes. `handOvers` travel with each response. */
export const pollLocalNode = Effect.fnUntraced(function* (
  local: LocalEngine,
  handOvers: Effect.Effect<ReadonlyArray<HandOver>>,
  onChange: Effect.Effect<unknown>
) {
  const membership = yield* Membership
  const calls = yield* PeerCalls
  const events = yield* EventLog
  const { agents, swim } = yield* PeerNetwork
  const heartbeatMillis = Duration.toMillis((yield* CurrentConfig).membership.interval)
  const hints = yield* makeChangeHints(calls, hintCall.name)
  const observe = makeObserve(local, membership)
  let gist: string | undefined
  let dueMillis = -Infinity
  let size = { groups: 0, isReadSingly: local.engine?.statuses === undefined }
  const putOff = ({ groups }: AgentObservation) =>
    Effect.map(monotonicMillis, (nowMillis) => {
      size = { ...size, groups: groups.length }
      dueMillis = nowMillis + readingRestMillis(size, heartbeatMillis)
    })
  const read = Effect.gen(function* () {
    const ofEngine: AgentObservation = yield* observe
    const outsiders = yield* findRejectedPeers({ config: agents.config(), events, membership, swim })
    const observation = outsiders.length === 0 ? ofEngine : { ...ofEngine, outsiders }
    const before = gist
    gist = gistOf(observation)
    if (before !== undefined && before !== gist) yield* Effect.uninterruptible(Effect.andThen(hints.send, onChange))
    return observation
  })
  const cache = yield* makeSteadyCache(Effect.tap(read, putOff), freshMillis)
  const lastPoll = Effect.suspend(() => cache.noOlderThan(backgroundAgeMillis(size)))

  yield* observationCall.serve(
    calls,
    Effect.fnUntraced(function* (wish, from) {
      const isPromised = (wish === wishes.fresh || wish === wishes.lastPoll) && hints.promise(from)
      const { agent: _agent, seenAtMillis, ...observation } = yield* wish === wishes.lastPoll ? lastPoll : cache.get
      const asked = yield* handOvers
      const ageMs = (yield* monotonicMillis) - seenAtMillis
      return { ...observation, ...(asked.length > 0 && { handOvers: asked }), ageMs, hints: isPromised }
    })
  )
  // Every reading puts off the next one, also a reading for a peer's question.
  const readWhenDue = Effect.flatMap(monotonicMillis, (nowMillis) =>
    nowMillis < dueMillis ? Effect.sleep(Math.ceil(dueMillis - nowMillis)) : Effect.flatMap(cache.get, putOff)
  )
  yield* Effect.forkScoped(Effect.forever(readWhenDue, { disableYield: true }))
  return {
    ...cache,
    /** For a background check, which should cause no reading. */
    lastPoll
  }
})

/** Observes the engine, and remembers the previous observation. */
const makeObserve = (local: LocalEngine, { members, self }: Membership["Service"]) => {
  const { engine } = local
  let known: ReadonlyMap<string, GroupObservation> = new Map()
  const remembered = (group: string, trouble: EngineProblem): GroupObservation => ({
    ...(known.get(group) ?? { group, electing: false, voters: [], nonVoters: [] }),
    trouble
  })

  return Effect.gen(function* () {
    const seenAtMillis = yield* monotonicMillis
    const placer = yield* local.placer
    const address = (yield* members).find(({ id }) => id === self)?.address
    const head = {
      agent: self,
      ...(address !== undefined && { address }),
      placesLeaders: placer !== undefined,
      seenAtMillis
    }
    if (engine === undefined) return { ...head, groups: [] } satisfies AgentObservation
    const read = yield* Effect.result(readGroups(engine))
    if (Result.isFailure(read)) {
      const groups = [...known.keys()].map((group) => remembered(group, read.failure))
      return {
        ...head,
        trouble: read.failure,
        groups: yield* markAwake(engine, groups)
      } satisfies AgentObservation
    }
    const latest = yield* placer?.latest ?? Effect.undefined
    const groups = yield* Effect.forEach(read.success, ({ group, status }) =>
      Result.isSuccess(status)
        ? Effect.map(costsOf(placer, status.success, latest?.get(group)), (costs) =>
            observeGroup(status.success, costs)
          )
        : Effect.succeed(remembered(group, status.failure))
    )
    known = new Map(groups.map(({ trouble: _trouble, ...observation }) => [observation.group, observation]))
    const unlisted = yield* unlistedGroups(engine)
    return {
      ...head,
      groups: yield* markAwake(engine, groups),
      ...(unlisted !== undefined && { unlisted })
    } satisfies AgentObservation
  })
}

/** Time for a replica's process to answer when its groups cannot be read. */
const wakeTimeout = Duration.millis(500)

/** Finds out whether the replicas of groups that cannot be read answer at all, each replica once. */
const markAwake = Effect.fnUntraced(function* (
  engine: ConsensusGroups["Service"],
  groups: ReadonlyArray<GroupObservation>
) {
  const failing = new Map<string, { readonly group: string; readonly id: string }>()
  for (const observation of groups) {
    const replica = observation.trouble && ownReplica(observation)
    if (replica !== undefined) failing.set(replicaKey(replica), { group: observation.group, id: replica.id })
  }
  if (failing.size === 0) return groups
  const awake = new Map(
    yield* Effect.filter(
      failing,
      ([, { group, id }]) => Effect.isSuccess(Effect.timeout(engine.probe(group, id), wakeTimeout)),
      { concurrency: "unbounded" }
    )
  )
  return groups.map((observation) => {
    const replica = observation.trouble && ownReplica(observation)
    return replica === undefined
      ? observation
      : Object.assign({}, observation, { awake: awake.has(replicaKey(replica)) })
  })
})

/** A new leader's agent decides with its next pass only, but it has the round trips already. */
const costsOf = (placer: LeaderPlacer | undefined, status: GroupStatus, decision: PlacementDecision | undefined) => {
  if (status.leader !== status.self) return Effect.undefined
  return decision?.scores !== undefined && decision.leader === status.leader
    ? Effect.succeed(decision.scores)
    : (placer?.scores(status) ?? Effect.undefined)
}
