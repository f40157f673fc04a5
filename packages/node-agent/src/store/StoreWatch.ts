/**
 * What the agents see of the store: each looks at the engine node beside it, and tells the others when they ask.
 *
 * An agent of an earlier release, which knows no such question, is left out.
 */
import type { GroupStatus } from "@coterie/election"
import type { PeerCalls } from "@coterie/membership"
import { Duration, Effect } from "effect"

import { healthsIn, ownReplica, replicaKey } from "../core/store/replicaHealth.ts"
import { decidingAgent, seatsIn } from "../core/store/seats.ts"
import { viewStore } from "../core/store/storeView.ts"
import type { Situation } from "../core/store/verdict.ts"
import { answerProbes, askUnknown } from "./askReplicas.ts"
import { makeHandOvers } from "./handOvers.ts"
import type { HandOver } from "./LeaderChange.ts"
import { answerSights, askForSights, goneAgents, replicasBeside, silentAgents } from "./otherSights.ts"
import { makeOwnSight, type OwnSightOptions, seatedSelf } from "./ownSight.ts"
import type { AgentSight, Outsider } from "./StoreSight.ts"

/** What the agents see of the store. */
export interface StoreWatch {
  /** The whole store, the same at every node; this agent's sight comes first. At most 1 s old, plus the time that it took to find out. */
  readonly situation: Effect.Effect<Situation>
  /** The agent that decides about what the replica beside this one leads; another one only where several sit beside it. */
  decidingAgent(status: GroupStatus): Effect.Effect<string>
  /** Tells the other agents that this one asks for a hand-over, so that all know the cause when they see the next leader. */
  noteHandOver(handOver: HandOver): Effect.Effect<void>
  /** What agents have just asked for, oldest first; of others as they were heard last. */
  readonly handOvers: Effect.Effect<ReadonlyArray<HandOver>>
}

/** What an agent looks at, and whom it asks. */
export interface StoreWatchOptions extends OwnSightOptions {
  /** Calls that fail at once where the latest ones failed. */
  readonly calls: PeerCalls["Service"]
  /** Calls that are always made, to find out what became of an agent. */
  readonly allCalls: PeerCalls["Service"]
  readonly outsiders: Effect.Effect<ReadonlyArray<Outsider>>
}

/** Answers stay good for this long, however many ask. */
const maxAge = Duration.seconds(1)

/** Answers the peers until the scope closes. */
export const makeStoreWatch = Effect.fnUntraced(function* (options: StoreWatchOptions) {
  const { allCalls, calls, groups, membership } = options
  const seen = yield* Effect.cachedWithTTL(makeOwnSight(options), maxAge)
  const outside = yield* Effect.cachedWithTTL(options.outsiders, maxAge)
  const asked = makeHandOvers()
  const own = Effect.gen(function* () {
    const [sight, handOvers, outsiders] = yield* Effect.all([seen, asked.recent, outside])
    return {
      ...sight,
      ...(handOvers.length === 0 ? {} : { handOvers }),
      ...(outsiders.length === 0 ? {} : { outsiders })
    } satisfies AgentSight
  })
  yield* answerSights(calls, own)
  yield* answerProbes(calls, groups)

  /** The replicas beside each agent when it was heard last. */
  const places = new Map<string, ReadonlyArray<string>>()
  const others = yield* Effect.cachedWithTTL(
    Effect.gen(function* () {
      const sights = yield* askForSights(calls, membership)
      for (const sight of sights) places.set(sight.agent, replicasBeside(sight))
      return sights
    }),
    maxAge
  )
  const seats = yield* Effect.cachedWithTTL(Effect.map(others, seatsIn), maxAge)
  const gone = Effect.flatMap(membership.members, (members) => goneAgents(allCalls, members, places))

  const situation = Effect.gen(function* () {
    const [first, rest, away] = yield* Effect.all([own, others, gone], { concurrency: "unbounded" })
    const sights = [first, ...rest]
    const silent = silentAgents(yield* membership.members, rest, places)
    const told = healthsIn(sights)
    const found = yield* askUnknown({ calls, groups }, sights, told)
    return { sights, groups: viewStore(sights, new Map([...found, ...told])), gone: [...away, ...silent] }
  })

  return {
    situation: yield* Effect.cachedWithTTL(situation, maxAge),
    decidingAgent: Effect.fnUntraced(function* (status) {
      const replica = ownReplica(status)
      if (replica === undefined) return membership.self
      const alsoThere = (yield* seats).get(replicaKey(replica)) ?? []
      return decidingAgent(replica, [yield* seatedSelf(membership), ...alsoThere])
    }),
    noteHandOver: asked.note,
    handOvers: Effect.zipWith(others, asked.recent, (sights, ours) => [
      ...sights.flatMap(({ handOvers = [] }) => handOvers),
      ...ours
    ])
  } satisfies StoreWatch
})
