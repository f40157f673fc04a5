/** How a restart waits: it shows what for, outlasts agents that restart, and gives up after its limit. */
import { monotonicMillis } from "@coterie/membership"
import { Data, Duration, Effect, Result } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { note } from "../../../cli/print/output.ts"
import { makeProgressLine } from "../../../cli/print/progressLine.ts"
import { printable } from "../../../cli/print/table.ts"
import { shortDuration } from "../../../core/shortDuration.ts"

/** The step is to be tried again. */
export class NotYet extends Data.TaggedError("NotYet")<{
  /** A line for each thing that it waits for. */
  readonly reason: string
  /** Lines to print now, such as a cause that has just become known. */
  readonly news?: ReadonlyArray<string>
}> {}

/** The agents' reading is renewed no sooner. */
const pollInterval = Duration.seconds(1)

/** Repeats the attempt while it fails with `NotYet`, or the agent or its leader does not answer. */
export const retryWithin = Effect.fnUntraced(function* <A, R>(
  limit: Duration.Duration,
  attempt: Effect.Effect<A, CliFailure | NotYet, R>
) {
  const line = makeProgressLine()
  const endMillis = (yield* monotonicMillis) + Duration.toMillis(limit)
  for (;;) {
    const result = yield* Effect.result(attempt)
    if (Result.isSuccess(result)) return yield* Effect.as(line.end, result.success)
    const { failure } = result
    if (failure._tag === "CliFailure" && failure.code !== exitCode.unreachable)
      return yield* Effect.andThen(line.end, failure)
    const { news = [], reason } = failure._tag === "NotYet" ? failure : { reason: failure.detail }
    if (news.length > 0) yield* Effect.andThen(line.end, note(news.map(printable).join("\n")))
    if ((yield* monotonicMillis) >= endMillis) return yield* Effect.andThen(line.end, timedOut(limit, reason))
    yield* line.show(printable(`  waiting: ${reason.replaceAll("\n", "; ")}`))
    yield* Effect.sleep(pollInterval)
  }
})

/** The failure of a step that has used up `--wait`. */
export const timedOut = (limit: Duration.Duration, reason: string): CliFailure =>
  new CliFailure({
    code: exitCode.underWay,
    detail: `gave up after ${shortDuration(Duration.toMillis(limit))}: ${reason}`
  })
