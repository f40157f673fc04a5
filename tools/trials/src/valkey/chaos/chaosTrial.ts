/** The chaos trial: one run for each seed. */
import type { EngineStartError } from "@coterie/tools-engines"
import { Effect } from "effect"

import { bundleAgent } from "../../harness/bundleAgent.ts"
import type { Results } from "../Results.ts"
import type { Server } from "../Server.ts"
import type { History } from "./core/History.ts"
import { type ChaosReport, runChaos } from "./runChaos.ts"

/** Runs the seeds, `jobs` at a time, and prints each one's row to standard error as it ends. */
export const chaosTrial = (
  server: Server,
  seeds: ReadonlyArray<number>,
  jobs = 1
): Effect.Effect<Results, EngineStartError> =>
  Effect.gen(function* () {
    const program = yield* bundleAgent
    const runSeed = Effect.fnUntraced(function* (seed: number) {
      console.error(`seed ${seed} on ${server} ...`)
      const report = yield* runChaos(program, server, seed)
      console.error(row(report).join(" | "))
      return report
    })
    const reports = yield* Effect.forEach(seeds, runSeed, { concurrency: jobs })
    const failed = reports.filter(({ broken }) => broken.length > 0).length
    const total = (count: (history: History) => number) => reports.reduce((sum, { history }) => sum + count(history), 0)
    console.error(
      `${seeds.length} seeds on ${server}, ${failed} broken: ${total(placed)} failovers by placement, ${total(({ writes }) => writes.acknowledged)} writes, ${total(({ writes }) => writes.lost)} lost`
    )
    const broken = reports.flatMap((report) => report.broken.map((line) => `seed ${report.seed}: ${line}`))
    return { header, rows: reports.map(row), reports, broken }
  }).pipe(Effect.scoped)

const placed = ({ recorded }: History): number => recorded.filter(({ cause }) => cause === "locality").length

const header = [
  "seed",
  "seconds",
  "slots moved",
  "fullest server",
  "most ranges",
  "stuck move named after",
  "failovers",
  "writes",
  "lost",
  "refused",
  "keys evicted",
  "result"
]

const row = ({ broken, history, seconds, seed }: ChaosReport): ReadonlyArray<string> => {
  const { evictedKeys, fillMax, jobs, rangesMax, stuck, writes } = history
  const completed = jobs.filter(({ isCompleted }) => isCompleted)
  const named = stuck[0]?.namedAfterMillis
  return [
    String(seed),
    seconds.toFixed(0),
    `${completed.reduce((sum, { slots }) => sum + slots, 0)} in ${completed.length} jobs`,
    `${(100 * fillMax).toFixed(0)} %`,
    String(rangesMax),
    named === undefined ? "never" : `${(named / 1000).toFixed(1)} s`,
    `${history.promotions.length}, ${placed(history)} by placement`,
    ...[writes.acknowledged, writes.lost, writes.refused, evictedKeys].map(String),
    broken.length === 0 ? "ok" : "BROKEN"
  ]
}
