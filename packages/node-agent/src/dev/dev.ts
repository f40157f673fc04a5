/** `coterie dev`: runs the demo live at a terminal or, with `--once`, until its leader is well placed. */
import { Console, Duration, Effect } from "effect"

import { CliFailure, exitCode } from "../cli/exit.ts"
import { Json } from "../cli/options.ts"
import { note } from "../cli/print/output.ts"
import { type DemoReport, demoReport } from "./core/demoReport.ts"
import { whyNotPlaced } from "./core/demoState.ts"
import { farthestNode } from "./core/latencies.ts"
import { nodeNames as nodes } from "./core/nodeNames.ts"
import { Demo } from "./Demo.ts"
import type { DevFlags } from "./flags.ts"
import { thisProgram } from "./fleet/NodeProcess.ts"
import { writeForEver } from "./fleet/writer.ts"
import { readLatencies } from "./Latency.ts"
import { serveShowroom } from "./showroom.ts"
import { runLive } from "./view/live.ts"
import { renderReport } from "./view/renderReport.ts"

/** Runs the demo. Fails with `CliFailure` when the leader is not well placed in time, and with `LatencyInvalid`. */
export const runDev = Effect.fn("runDev")(function* ({ advise, deadlineSeconds, latency, membership, once }: DevFlags) {
  const latencies = yield* readLatencies(nodes, latency)
  const demo = Demo.layer(yield* thisProgram, {
    latencies,
    membership,
    hasShards: !once,
    onlyAdvises: advise
  })
  yield* note(`starting nodes ${nodes.join(", ")}; ${farthestNode(latencies)} is far away and leads`)
  if (once) return yield* Effect.provide(printOnce(Duration.seconds(deadlineSeconds)), demo)
  return yield* Effect.provide(Effect.scoped(Effect.flatMap(serveShowroom, runLive)), demo)
})

const printOnce = Effect.fnUntraced(function* (deadline: Duration.Duration) {
  const report = yield* awaitPlacement(deadline)
  yield* Console.log((yield* Json) ? JSON.stringify(report, undefined, 2) : renderReport(report))
  if (report.reason !== null) {
    const detail = `the leader is not well placed after ${Duration.format(deadline)}: ${report.reason}`
    return yield* new CliFailure({ code: exitCode.internal, detail })
  }
})

const pollInterval = Duration.millis(50)

/** Returns the demo's report once its leader is well placed, or the deadline has passed. */
const awaitPlacement = Effect.fn("runOnce")(function* (
  deadline: Duration.Duration
): Effect.fn.Return<DemoReport, never, Demo> {
  const demo = yield* Demo
  const poll = Effect.gen(function* () {
    const state = yield* demo.state
    const reason = whyNotPlaced(state)
    const elapsedMillis = yield* demo.elapsedMillis
    const isLate = elapsedMillis >= Duration.toMillis(deadline)
    return reason === undefined || isLate ? demoReport(state, elapsedMillis, reason) : undefined
  })
  const waiting = poll.pipe(
    Effect.tap((report) => (report === undefined ? Effect.sleep(pollInterval) : Effect.void)),
    Effect.repeat({ until: (report) => report !== undefined })
  )
  return yield* Effect.raceFirst(writeForEver, waiting)
})
