/**
 * What the agents see of the store: each looks at the engine node beside it, and tells the others when they ask.
 *
 * An agent of an earlier release, which knows no such question, is left out.
 */
import type { GroupStatus } from "@coterie/election"
import type { PeerCalls } from "@coterie/membership"
import { makeSteadyCache } from "@coterie/membership/steadyCache"
import { Duration, Effect } from "effect"

import { decidingAgent, seatsIn } from "../core/colocation.ts"
import type { Situation } from "../core/diagnosis.ts"
import { viewStore } from "../core/groupView.ts"
import { type HandOverFrom, handOversIn } from "../core/leaderChanges.ts"
import { healthsIn, ownReplica, replicaKey } from "../core/replicaHealth.ts"
import type { HandOver } from "../history/LeaderChange.ts"
import { type EndHandOver, makeHandOvers } from "../transfer/recentTransfers.ts"
import type { AgentSight, Outsider } from "./Observation.ts"
import { makeKeptSights } from "./observationCache.ts"
import { makeOwnSight, type OwnSightOptions, seatedSelf } from "./ownObservation.ts"
import { goneAgents, refusingAgents, silentAgents } from "./peerObservations.ts"
import { answerProbes, askUnknown } from "./probeReplicas.ts"
import { shareSight } from "./publishObservation.ts"

/** What the agents see of the store. */
export interface StoreWatch {
  /**
   * The whole store, the same at every node; this agent's sight comes first. At most 1 s old, plus the time that it took to find out. Agents
   * without an engine are asked after news, and every few minutes.
   */
  readonly situation: Effect.Effect<Situation>
  /** Like `situation`, but reads the engine node beside this agent anew: for a caller that has just seen it fail. */
  readonly lookAgain: Effect.Effect<Situation>
  /** The agent that decides about what the replica beside this one leads; another one only where several sit beside it. */
  decidingAgent(status: GroupStatus): Effect.Effect<string>
  /** Tells the other agents that this one asks for a hand-over, so that all know the cause when they see the next leader. */
  noteHandOver(handOver: HandOver): Effect.Effect<EndHandOver>
  /** What agents have just asked for, oldest first. Asks them now: a kept sight may be older than the hand-over that explains a new leader. */
  readonly handOvers: Effect.Effect<ReadonlyArray<HandOverFrom>>
  /** What this agent has just asked for, oldest first. */
  readonly ownHandOvers: Effect.Effect<ReadonlyArray<HandOver>>
}

/** What the agent's own background watch needs besides. */
export interface StoreNews {
  /** Like `situation`, but from all agents, and never older than an earlier `known`. */
  readonly fresh: Effect.Effect<Situation>
  /** Like `situation`, but asks the other agents only after news or expiry. Log positions and costs may be minutes old. */
  readonly known: Effect.Effect<Situation>
  /** Waits until a sight or a member has changed since it last returned. */
  readonly nextNews: Effect.Effect<void>
  /** Drops the cached view, so that the next one reads the local engine node again. */
  readonly forget: Effect.Effect<void>
}

/** What an agent looks at, and whom it asks. */
export interface StoreWatchOptions extends OwnSightOptions {
  /** Calls that fail at once where the latest ones failed. */
  readonly calls: PeerCalls["Service"]
  /** Calls that are always made, to find out what became of an agent. */
  readonly allCalls: PeerCalls["Service"]
  readonly outsiders: Effect.Effect<ReadonlyArray<Outsider>>
  /** Time between two heartbeats. */
  readonly heartbeat: Duration.Duration
}

/** Answers stay good for this long, however many ask. */
const maxAge = Duration.seconds(1)

/** Answers the peers until the scope closes. */
export const makeStoreWatch = Effect.fnUntraced(function* (options: StoreWatchOptions) {
  const { allCalls, calls, groups, heartbeat, membership, outsiders } = options
  const asked = makeHandOvers()
  const { ask, fresh, freshUnlessBlank, known, nextNews, noteNews, places, refusals } = yield* makeKeptSights(
    calls,
    membership,
    maxAge
  )
  const { forget: forgetOwn, own } = yield* shareSight({
    calls: allCalls,
    readEngine: makeOwnSight(options),
    outsiders,
    handOvers: asked.recent,
    onChange: noteNews,
    heartbeat,
    maxAge
  })
  yield* answerProbes(calls, groups)

  const { get: seats } = yield* makeSteadyCache(Effect.map(known, seatsIn), maxAge)
  const gone = Effect.flatMap(membership.members, (members) => goneAgents(allCalls, members, places))

  const situationWith = Effect.fnUntraced(function* (others: Effect.Effect<ReadonlyArray<AgentSight>>) {
    const [first, rest, away] = yield* Effect.all([own, others, gone], { concurrency: "unbounded" })
    const sights = [first, ...rest]
    const members = yield* membership.members
    const unheard = [...refusingAgents(members, refusals), ...silentAgents(members, rest, places)]
    const told = healthsIn(sights)
    const found = yield* askUnknown({ calls, groups }, sights, told)
    return { sights, groups: viewStore(sights, new Map([...found, ...told])), gone: [...away, ...unheard] }
  })

  const { forget, get: situation } = yield* makeSteadyCache(situationWith(freshUnlessBlank), maxAge)

  return {
    situation,
    lookAgain: forgetOwn.pipe(Effect.andThen(forget), Effect.andThen(situation)),
    forget: Effect.andThen(forgetOwn, forget),
    fresh: situationWith(fresh),
    known: situationWith(known),
    nextNews,
    decidingAgent: Effect.fnUntraced(function* (status) {
      const replica = ownReplica(status)
      if (replica === undefined) return membership.self
      const alsoThere = (yield* seats).get(replicaKey(replica)) ?? []
      return decidingAgent(replica, [yield* seatedSelf(membership), ...alsoThere])
    }),
    noteHandOver: asked.note,
    ownHandOvers: asked.recent,
    handOvers: Effect.map(Effect.all([ask, own, asked.recent]), ([others, ours, handOvers]) =>
      [...others, { ...ours, handOvers }].flatMap(handOversIn)
    )
  } satisfies StoreWatch & StoreNews
})
