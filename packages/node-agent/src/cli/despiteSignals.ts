/** Lets a handover that may pause writes run to its end, whatever signal comes. */
import { Deferred, Effect, Option, Result } from "effect"

import { note } from "./print/output.ts"
import { printable } from "./print/table.ts"
import { StopSignal } from "./StopSignal.ts"

const say = (sentence: string) => note(printable(`coterie: ${sentence}`))

/**
 * After a signal it prints the outcome itself, because the command then stops before it can. Only one may run at a
 * time.
 */
export const despiteSignals = Effect.fnUntraced(function* <A, E extends { readonly detail: string }, R>(
  title: string,
  handover: Effect.Effect<A, E, R>,
  describe: (outcome: A) => string
) {
  const signalled = yield* Deferred.make<void>()
  const signals = Option.getOrUndefined(yield* Effect.serviceOption(StopSignal))
  yield* signals?.defer?.(() => Deferred.doneUnsafe(signalled, Effect.void)) ?? Effect.void
  yield* Effect.forkScoped(
    Effect.andThen(Deferred.await(signalled), say(`finishing the handover of ${title} first, within about 30 s`))
  )
  const result = yield* Effect.result(handover)
  if (yield* Deferred.isDone(signalled))
    yield* say(Result.isSuccess(result) ? describe(result.success) : result.failure.detail)
  return yield* Effect.fromResult(result)
}, Effect.scoped)
