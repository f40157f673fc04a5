/** One run of a node in a test cluster, from its start to its stop or crash. */
import { type Heartbeats, Membership, type NodeId, type PeerCalls } from "@coterie/membership"
import { Context, Effect, Exit, Fiber, Layer, Metric, Random, Scope } from "effect"

import type { Election } from "../../Election.ts"
import { HeartbeatLeaseTransport } from "../../strategies/leasedQuorum/HeartbeatLeaseTransport.ts"
import { LeasedQuorumElection } from "../../strategies/leasedQuorum/LeasedQuorumElection.ts"
import { PromiseStore } from "../../strategies/leasedQuorum/PromiseStore.ts"
import { makeHaltableRuntime } from "./haltableRuntime.ts"
import type { TestNetwork } from "./testNetwork.ts"

/** The services that a test cluster gives to each node's layer. */
export type TestNodeServices = Membership | Heartbeats | PeerCalls | Election

/** A process that has begun to build its layers. */
export interface TestProcess<A, E> {
  /** Waits until the layers are built. */
  readonly services: Effect.Effect<Context.Context<A | TestNodeServices>, E>
  /** Runs an effect on a fiber of this process, which ends with it. */
  readonly fork: <X, F, R>(effect: Effect.Effect<X, F, R>) => Effect.Effect<Fiber.Fiber<X, F>, never, R>
  /** Halts every fiber, and frees the address. */
  readonly crash: Effect.Effect<void>
  /** Runs the finalizers. After a crash, that releases what the process still holds. */
  readonly stop: Effect.Effect<void>
}

interface TestProcessOptions<A, E, R> {
  readonly self: NodeId
  readonly layer: Layer.Layer<A, E, R>
  readonly network: TestNetwork
  readonly votes: PromiseStore["Service"]
  readonly seed: string
}

/** It lies between the membership and the election, so that a leader resigns before it leaves. */
const leaveAtClose = Layer.effectDiscard(Membership.use(({ leave }) => Effect.addFinalizer(() => leave)))

/** Starts a process with its own scheduler, timers, random numbers and metrics. */
export const startTestProcess = Effect.fnUntraced(function* <A, E, R>(options: TestProcessOptions<A, E, R>) {
  const { layer, network, seed, self, votes } = options
  const { halt, resume, services } = yield* makeHaltableRuntime
  const own = services.pipe(
    Context.add(Random.Random, yield* Random.withSeed(Random.Random, seed)),
    Context.add(Metric.MetricRegistry, new Map())
  )
  const addressScope = yield* Scope.make()
  const scope = yield* Scope.make()
  const fork = <X, F, R2>(effect: Effect.Effect<X, F, R2>, within: Scope.Scope) =>
    Effect.forkIn(effect.pipe(Effect.annotateLogs({ node: self }), Effect.provideContext(own)), within)

  const membership = yield* Scope.provide(network.attach(self), addressScope)
  const election = LeasedQuorumElection.layer().pipe(
    Layer.provide([HeartbeatLeaseTransport.layer, Layer.succeed(PromiseStore, votes)]),
    Layer.provide(leaveAtClose),
    Layer.provideMerge(membership),
    Layer.orDie
  )
  // With a memo map of its own, a layer that the test has built too is not shared with the test.
  const build = Layer.buildWithMemoMap(
    Layer.provideMerge(layer, election),
    yield* Layer.makeMemoMap,
    yield* Scope.fork(scope)
  )
  const building = yield* fork(build, scope)
  const freeAddress = Scope.close(addressScope, Exit.void)
  return {
    services: Fiber.join(building),
    fork: (effect) => fork(effect, scope),
    crash: Effect.andThen(Effect.sync(halt), freeAddress),
    stop: Effect.sync(resume).pipe(Effect.andThen(Scope.close(scope, Exit.void)), Effect.ensuring(freeAddress))
  } satisfies TestProcess<A, E>
})
