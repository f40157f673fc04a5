/** One run of a node in a test cluster, from its start to its stop or crash. */
import type { Heartbeats, Membership, NodeId, PeerCalls } from "@coterie/membership"
import { Clock, Context, Effect, Exit, type Fiber, Layer, Metric, Random, Scope } from "effect"

import type { VirtualMachine } from "../../deaths/core/VirtualMachine.ts"
import { DeathProofs } from "../../deaths/DeathProofs.ts"
import { type VirtualProcess, virtualWitness } from "../../deaths/virtualWitness.ts"
import type { Election } from "../../Election.ts"
import { makeHaltableRuntime } from "./haltableRuntime.ts"

/** The services that a test cluster gives to each node's layer. */
export type TestNodeServices = Membership | Heartbeats | PeerCalls | Election

/** A process that has begun to build its layers. */
export interface TestProcess<A, E> {
  readonly machine: VirtualMachine
  /** Builds the layers. */
  readonly building: Fiber.Fiber<Context.Context<A>, E>
  /** Runs an effect on a fiber of this process, with a scope of its own. Both end with the process at the latest. */
  readonly fork: <X, F, R>(
    effect: Effect.Effect<X, F, R>
  ) => Effect.Effect<{ readonly fiber: Fiber.Fiber<X, F>; readonly scope: Scope.Closeable }, never, R>
  /** How the process has ended, or has begun to end. */
  readonly ended: () => "stopped" | "crashed" | undefined
  /** Halts every fiber until `resume`. */
  readonly pause: () => void
  readonly resume: () => void
  /** Halts every fiber, frees the address, and lets the machine prove the death. */
  readonly crash: Effect.Effect<void>
  /** Runs the finalizers, and ends the remaining fibers. After a crash, that releases what the process still holds. */
  readonly stop: Effect.Effect<void>
}

interface TestProcessOptions<A, E, R> {
  readonly self: NodeId
  /** Takes the node's addresses, and returns its layer. A crash closes the scope of this effect, and no other. */
  readonly attach: Effect.Effect<Layer.Layer<A, E, R>, never, Scope.Scope>
  readonly machine: VirtualMachine
  /** How many processes the cluster has started before this one. */
  readonly index: number
  readonly seed: string
}

/** Starts a process with its own scheduler, timers, random numbers and metrics. */
export const startTestProcess = Effect.fnUntraced(function* <A, E, R>(
  options: TestProcessOptions<A, E, R>
): Effect.fn.Return<TestProcess<A, E>, never, R> {
  const { attach, index, machine, seed, self } = options
  const { halt, interruptAll, interruptHalted, resume, services } = yield* makeHaltableRuntime
  const clock = yield* Clock.Clock
  const virtual: VirtualProcess = {
    name: String(index),
    machine,
    nowMillis: () => clock.currentTimeMillisUnsafe(),
    post: (callback) => callback()
  }
  const own = services.pipe(
    Context.add(DeathProofs, virtualWitness(virtual)),
    Context.add(Random.Random, yield* Random.withSeed(Random.Random, seed)),
    Context.add(Metric.MetricRegistry, new Map())
  )
  const addressScope = yield* Scope.make()
  const scope = yield* Scope.make()
  const fork = <X, F, R2>(effect: Effect.Effect<X, F, R2>) =>
    Effect.forkIn(effect, scope).pipe(Effect.annotateLogs({ node: self }), Effect.provideContext(own))
  let ended: ReturnType<TestProcess<A, E>["ended"]>

  const layer = yield* Scope.provide(attach, addressScope)
  // With a memo map of its own, a layer that the test has built too is not shared with the test.
  const build = Layer.buildWithMemoMap(layer, yield* Layer.makeMemoMap, yield* Scope.fork(scope))
  const building = yield* fork(build)
  const freeAddress = Scope.close(addressScope, Exit.void)
  return {
    machine,
    building,
    fork: Effect.fnUntraced(function* (effect) {
      const inner = yield* Scope.fork(scope)
      return { fiber: yield* fork(Scope.provide(effect, inner)), scope: inner }
    }),
    ended: () => ended,
    pause: halt,
    resume,
    crash: Effect.suspend(() => {
      ended = "crashed"
      halt()
      machine.kill(virtual)
      return freeAddress
    }),
    stop: Effect.suspend(() => {
      ended ??= "stopped"
      interruptHalted()
      return Scope.close(scope, Exit.void)
    }).pipe(Effect.ensuring(freeAddress), Effect.ensuring(interruptAll))
  }
})
