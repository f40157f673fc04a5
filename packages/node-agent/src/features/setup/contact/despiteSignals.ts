/** Lets a handover in which this process pauses writes run to its end, whatever signal comes. */
import { Deferred, Effect, Option, Result } from "effect"

import { note } from "../../../cli/print/output.ts"
import { printable } from "../../../cli/print/table.ts"
import { StopSignal } from "../../../cli/StopSignal.ts"
import { titleOf } from "../../../runtime/engines/core/leadership.ts"
import type { HandOver } from "../../../runtime/engines/HandOver.ts"

const say = (sentence: string) => note(printable(`coterie: ${sentence}`))

/** After a signal it prints the outcome itself, because the command then stops before it can. */
export const despiteSignals = (handOver: HandOver): HandOver => ({
  ...handOver,
  run: Effect.fnUntraced(function* (move) {
    const title = titleOf(move.group)
    const signalled = yield* Deferred.make<void>()
    const signals = Option.getOrUndefined(yield* Effect.serviceOption(StopSignal))
    yield* signals?.defer?.(() => Deferred.doneUnsafe(signalled, Effect.void)) ?? Effect.void
    yield* Effect.forkScoped(
      Effect.andThen(
        Deferred.await(signalled),
        say(`finishing the handover of ${title} first, within about 30 s`)
      )
    )
    const result = yield* Effect.result(handOver.run(move))
    if (yield* Deferred.isDone(signalled))
      yield* say(Result.isSuccess(result) ? `${result.success} now leads ${title}` : result.failure.detail)
    return yield* Effect.fromResult(result)
  }, Effect.scoped)
})
