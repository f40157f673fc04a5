/** Runs the election of one node the way a program does, so that a test can end it in every way in which programs end. */
import { Deferred, Effect, Fiber, type Layer, type Scope } from "effect"

import { Election } from "../Election.ts"

/** How a program ends: it returns and its scope closes, or its fiber is interrupted, as `runMain` does on SIGTERM. */
export type ProgramEnd = "closed" | "interrupted"

/** A program that runs an election. */
export interface RunningElection {
  readonly election: Election["Service"]
  /** Begins to end the program; harmless when repeated. */
  end(how: ProgramEnd): Effect.Effect<void>
  /** Waits until the program and all its finalizers have ended. */
  readonly ended: Effect.Effect<void>
}

/** Starts a program that provides itself with the layer and runs until it is told to end, or the scope closes. */
export const runElection = Effect.fnUntraced(function* <E>(
  layer: Layer.Layer<Election, E>
): Effect.fn.Return<RunningElection, E, Scope.Scope> {
  const started = yield* Deferred.make<Election["Service"], E>()
  const end = yield* Deferred.make<void>()
  const program = Effect.gen(function* () {
    yield* Deferred.succeed(started, yield* Election)
    yield* Deferred.await(end)
  }).pipe(
    Effect.provide(layer),
    Effect.onError((cause) => Deferred.failCause(started, cause))
  )
  const fiber = yield* Effect.forkScoped(program)
  return {
    election: yield* Deferred.await(started),
    end: (how) =>
      how === "closed" ? Effect.asVoid(Deferred.succeed(end, undefined)) : Effect.sync(() => fiber.interruptUnsafe()),
    ended: Effect.asVoid(Fiber.await(fiber))
  }
})
