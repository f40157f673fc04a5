/**
 * Combines the agents' observations of the engine. Each agent reads the engine node beside it and answers the others'
 * requests. Agents without this feature are left out.
 */
import type { GroupStatus } from "@coterie/election"
import type { PeerCalls } from "@coterie/membership"
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { type Duration, Effect, Exit } from "effect"

import { healthsIn, ownReplica, replicaKey, viewGroups } from "../../../engines/groups/core/polledGroups.ts"
import type { ClusterView } from "../core/clusterView.ts"
import { colocationsIn, decidingAgent } from "../core/colocation.ts"
import { type AgentTransfer, transfersIn } from "../core/leaderChanges.ts"
import { freshMillis, placesKeptMillis } from "../core/watchPace.ts"
import type { HandOver } from "../history/LeaderChange.ts"
import { type EndTransfer, makeRecentTransfers } from "../transfer/recentTransfers.ts"
import { keepViews } from "./keepViews.ts"
import type { AgentObservation, RejectedPeer } from "./Observation.ts"
import { makeObservationCache } from "./observationCache.ts"
import { colocatedSelf, makeOwnObservation, type OwnObservationOptions } from "./ownObservation.ts"
import { goneAgents, refusingAgents, silentAgents } from "./peerObservations.ts"
import { answerProbes, askUnknown } from "./probeReplicas.ts"
import { publishObservation } from "./publishObservation.ts"

/** What the agents see of the engine. */
export interface GroupObserver {
  /**
   * The view of the whole cluster, the same at every node; this agent's observation comes first. At most 1 s old, plus
   * the time to collect it. Agents without an engine are asked after a change, and every few minutes.
   */
  readonly situation: Effect.Effect<ClusterView>
  /** Like `situation`, but reads the local engine node again. For a caller that has just seen it fail. */
  readonly readAgain: Effect.Effect<ClusterView>
  /** The agent that decides about what the replica beside this one leads; another one only where several sit beside it. */
  decidingAgent(status: GroupStatus): Effect.Effect<string>
  /**
   * Publishes that this agent is requesting a transfer, so that all agents know the cause when they see the next
   * leader.
   */
  noteHandOver(handOver: HandOver): Effect.Effect<EndTransfer>
  /**
   * What agents have just asked for, oldest first. Asks them now: a kept observation may be older than the transfer
   * that explains a new leader.
   */
  readonly handOvers: Effect.Effect<ReadonlyArray<AgentTransfer>>
  /** What this agent has just asked for, oldest first. */
  readonly ownHandOvers: Effect.Effect<ReadonlyArray<HandOver>>
}

/** For callers that say how old a reading may be, and for the agent's own background watch. */
export interface ObserverUpdates {
  /**
   * This agent's observation of the groups beside it. It is read again if it is older than this; callers that come
   * meanwhile share the reading.
   */
  own(maxAgeMillis: number): Effect.Effect<AgentObservation>
  /**
   * Like `situation`, for a caller that only needs to know where the replicas are. With many groups it may be older: 20
   * ms for each.
   */
  readonly layout: Effect.Effect<ClusterView>
  /**
   * Outdates `own` and `situation`, because a user may have just changed something. It does so at most once a second,
   * however many ask.
   */
  readonly noteUserRequest: Effect.Effect<void>
  /** Like `situation`, but from all agents, and never older than an earlier `known`. */
  readonly fresh: Effect.Effect<ClusterView>
  /** Like `situation`, but asks the other agents only after news or expiry. Log positions and costs may be minutes old. */
  readonly known: Effect.Effect<ClusterView>
  /** Waits until an observation or a member has changed since it last returned. */
  readonly nextNews: Effect.Effect<void>
  /** Drops the cached view, so that the next one reads the local engine node again. */
  readonly forget: Effect.Effect<void>
}

/** The engine to observe, and the means to call other agents. */
export interface GroupObserverOptions extends OwnObservationOptions {
  /** Calls that fail at once where the latest ones failed. */
  readonly calls: PeerCalls["Service"]
  /** Calls that are always made, to find out what became of an agent. */
  readonly allCalls: PeerCalls["Service"]
  readonly outsiders: Effect.Effect<ReadonlyArray<RejectedPeer>>
  /** Time between two heartbeats. */
  readonly heartbeat: Duration.Duration
}

const keepColocations = Effect.fnUntraced(function* (known: Effect.Effect<ReadonlyArray<AgentObservation>>) {
  const read = Effect.map(known, (all) => ({
    byReplica: colocationsIn(all),
    groups: Math.max(0, ...all.map(({ groups }) => groups.length))
  }))
  const { get } = yield* makeSteadyCache(read, (exit) =>
    Math.max(freshMillis, Exit.isSuccess(exit) ? placesKeptMillis(exit.value.groups) : 0)
  )
  return Effect.map(get, ({ byReplica }) => byReplica)
})

/** Answers the peers until the scope closes. */
export const makeGroupObserver = Effect.fnUntraced(function* (options: GroupObserverOptions) {
  const { allCalls, calls, groups, heartbeat, membership, outsiders } = options
  const asked = makeRecentTransfers()
  const { failures, fresh, freshUnlessBlank, known, lastPolls, nextNews, noteNews, places, refusals } =
    yield* makeObservationCache(calls, membership)
  const { expireOwn, forgetOwn, lastPoll, own } = yield* publishObservation({
    calls: allCalls,
    readEngine: makeOwnObservation(options),
    outsiders,
    handOvers: asked.recent,
    onChange: noteNews,
    heartbeat,
    isReadSingly: groups?.statuses === undefined
  })
  yield* answerProbes(calls, groups)

  const colocations = yield* keepColocations(known)
  const gone = Effect.flatMap(membership.members, (members) => goneAgents(allCalls, members, places))

  const clusterViewWith = Effect.fnUntraced(function* (
    ours: Effect.Effect<AgentObservation>,
    others: Effect.Effect<ReadonlyArray<AgentObservation>>
  ) {
    const [first, rest, away] = yield* Effect.all([ours, others, gone], { concurrency: "unbounded" })
    const observations = [first, ...rest]
    const members = yield* membership.members
    const unheard = [...refusingAgents(members, refusals), ...silentAgents(members, rest, places)]
    const told = healthsIn(observations)
    const asTold = viewGroups(observations, told)
    const found = yield* askUnknown({ calls, groups }, observations, asTold)
    return {
      observations,
      groups: found.length === 0 ? asTold : viewGroups(observations, new Map([...found, ...told])),
      gone: [...away, ...unheard],
      unread: failures()
    }
  })

  const views = yield* keepViews(clusterViewWith(own(freshMillis), freshUnlessBlank), expireOwn)
  const forget = Effect.andThen(forgetOwn, views.forget)

  return {
    situation: views.situation,
    layout: views.layout,
    readAgain: Effect.andThen(forget, views.situation),
    forget,
    noteUserRequest: views.noteUserRequest,
    fresh: clusterViewWith(own(freshMillis), fresh),
    known: clusterViewWith(lastPoll, known),
    own,
    nextNews,
    decidingAgent: Effect.fnUntraced(function* (status) {
      const replica = ownReplica(status)
      if (replica === undefined) return membership.self
      const alsoThere = (yield* colocations).get(replicaKey(replica)) ?? []
      return decidingAgent(replica, [yield* colocatedSelf(membership), ...alsoThere])
    }),
    noteHandOver: asked.note,
    ownHandOvers: asked.recent,
    handOvers: Effect.map(Effect.all([lastPolls, lastPoll, asked.recent]), ([others, ours, handOvers]) =>
      [...others, { ...ours, handOvers }].flatMap(transfersIn)
    )
  } satisfies GroupObserver & ObserverUpdates
})
