/** `coterie ok-to-stop`. */
import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect, Option, Result } from "effect"

import { ask, orEngine } from "../../cli/client/askAgent.ts"
import { CliFailure, exitCode } from "../../cli/exit.ts"
import { printReport } from "../../cli/print/output.ts"
import { makeProgressLine } from "../../cli/print/progressLine.ts"
import { printable } from "../../cli/print/table.ts"
import { type EngineFlags, wantsEngine } from "../../direct/contact/flags.ts"
import type { Selection } from "../../engines/core/answerStop.ts"
import type { Feature } from "../../Feature.ts"
import { describeStop } from "../check/describeStop.ts"
import { OkToStopApi, OkToStopReport } from "./api.ts"

/** The agent's reading is renewed no sooner. */
const pollInterval = Duration.seconds(1)

/** An answer takes two readings or more, up to 5 s apart, and each may wait for a member that hangs. */
const answerTime = Duration.seconds(15)

interface Asking {
  readonly features: ReadonlyArray<Feature>
  readonly engine: EngineFlags
  readonly wait: Option.Option<Duration.Duration>
  readonly isVerbose: boolean
}

/** Prints the answer, and ends with exit code 4 if it is no. */
export const askOkToStop = Effect.fnUntraced(function* (
  selection: Selection,
  { engine, features, isVerbose, wait }: Asking
) {
  const { ignored = [] } = selection
  if (ignored.length > 0) {
    const { requireKnownCodes } = yield* Effect.promise(() => import("../check/requireKnownCodes.ts"))
    yield* requireKnownCodes(features, ignored)
  }
  const query = {
    node: selection.nodes,
    host: selection.hosts,
    zone: selection.zones,
    ignore: ignored,
    ...(selection.acceptsUnchecked === true && { acceptUnchecked: "true" as const })
  }
  const read = Effect.gen(function* () {
    if (!wantsEngine(engine))
      return yield* ask(OkToStopApi, (agent) => agent.state.okToStop({ query }), answerTime).pipe(orEngine)
    const { askEngine } = yield* Effect.promise(() => import("./askEngine.ts"))
    return yield* askEngine(features, engine, selection)
  })
  const report = yield* Option.isSome(wait) ? untilOk(read, wait.value) : read
  yield* printReport(OkToStopReport, report, (paint) => describeStop(report, paint, isVerbose))
  if (!report.isOk) return yield* new CliFailure({ code: exitCode.degraded, detail: "not ok to stop" })
})

/** In a rolling restart the agent that is asked may itself be starting, so we also wait for it to respond. */
const untilOk = Effect.fnUntraced(function* <R>(
  read: Effect.Effect<OkToStopReport, CliFailure, R>,
  limit: Duration.Duration
) {
  const line = makeProgressLine()
  const endMillis = (yield* monotonicMillis) + Duration.toMillis(limit)
  for (;;) {
    const answer = yield* Effect.result(read)
    const isFinal = Result.isSuccess(answer) ? answer.success.isOk : answer.failure.code !== exitCode.unreachable
    if (isFinal || (yield* monotonicMillis) >= endMillis)
      return yield* Effect.andThen(line.end, Effect.fromResult(answer))
    yield* line.show(
      `waiting: ${printable(Result.isSuccess(answer) ? answer.success.reasons.join("; ") : answer.failure.detail.replaceAll("\n", "; "))}`
    )
    yield* Effect.sleep(pollInterval)
  }
})
