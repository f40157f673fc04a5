import { Effect, Queue } from "effect"

/**
 * Listens for SIGHUP until the scope closes. The effect waits for the next one; several that came meanwhile count as
 * one.
 */
export const listenForHangUps = Effect.gen(function* () {
  const received = yield* Queue.sliding<void>(1)
  const onSignal = () => void Queue.offerUnsafe(received, undefined)
  yield* Effect.acquireRelease(
    Effect.sync(() => process.on("SIGHUP", onSignal)),
    () => Effect.sync(() => process.off("SIGHUP", onSignal))
  )
  return received
}).pipe(Effect.map(Queue.take))
