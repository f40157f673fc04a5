/** A call that many callers share, though each needs an answer from after it asked. */
import { Deferred, Effect, Latch, type Scope } from "effect"

/**
 * `ask` waits for a run of `call` that begins after it. Runs never overlap. Once the scope has closed, every caller
 * gets `whenClosed`.
 */
export const makeSharedCall = Effect.fnUntraced(function* <A>(
  call: Effect.Effect<A>,
  whenClosed: A
): Effect.fn.Return<{ readonly ask: Effect.Effect<A> }, never, Scope.Scope> {
  const wanted = Latch.makeUnsafe(false)
  let next = Deferred.makeUnsafe<A>()
  let running = next
  yield* Effect.addFinalizer(() =>
    Effect.andThen(Deferred.succeed(running, whenClosed), Deferred.succeed(next, whenClosed))
  )
  const runOnce = Effect.suspend(() => {
    wanted.closeUnsafe()
    running = next
    next = Deferred.makeUnsafe()
    return Effect.flatMap(call, (answer) => Deferred.succeed(running, answer))
  })
  yield* Effect.forkScoped(Effect.forever(wanted.whenOpen(runOnce)))
  const ask = Effect.suspend(() => {
    const answer = next
    wanted.openUnsafe()
    return Deferred.await(answer)
  })
  return { ask }
})
