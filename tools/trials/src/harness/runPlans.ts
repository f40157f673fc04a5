/** Runs plans, each in namespaces of its own. */
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { Effect } from "effect"

import { bundleProgram } from "./bundleProgram.ts"
import { runIsolated } from "./runIsolated.ts"

interface Plan {
  readonly engine: string
  readonly seed: number
}

/** How a seed ended. */
export interface SeedResult<P, H> {
  readonly plan: P
  /** Absent if the trial itself could not go on. */
  readonly history: H | undefined
  /** The broken promises, or why there is no history. The seed has passed if this is empty. */
  readonly failures: ReadonlyArray<string>
  readonly seconds: number
  /** Holds the logs. It is removed if the seed passes, unless `keeps` is set. */
  readonly folder: string
}

/** What to run. */
export interface TrialOptions<P, H> {
  readonly plans: ReadonlyArray<P>
  readonly parallel: number
  readonly keeps?: boolean
  readonly onResult?: (result: SeedResult<P, H>) => void
}

/** How a plan is run and judged. */
interface Runner<P, H> {
  /** Names the seeds' directories. */
  readonly trial: string
  /** The module of a seed's process. It gets the job as JSON, and ends with `recordHistory`. */
  readonly seedProcess: URL
  readonly prepare: (
    plan: P,
    folder: string
  ) => { readonly job: object; readonly variables?: ReadonlyArray<string>; readonly minutes?: number }
  readonly judge: (history: H, plan: P) => ReadonlyArray<string>
}

/** As the first process of its namespace, a shell reaps the replicas that outlive their agent. Node would leave zombies. */
const underShell = ["sh", "-c", '"$@"; exit', "sh"]

/** Gives a function that runs one plan. */
export const makeRunner = Effect.fnUntraced(function* <P extends Plan, H>(runner: Runner<P, H>) {
  const seedProcess = yield* bundleProgram(runner.seedProcess)
  return Effect.fnUntraced(function* (plan: P, keeps: boolean = false): Effect.fn.Return<SeedResult<P, H>> {
    const start = performance.now()
    const folder = mkdtempSync(join(tmpdir(), `coterie-${runner.trial}-${plan.engine}-${plan.seed}-`))
    const { job, minutes, variables = [] } = runner.prepare(plan, folder)
    const command = [...underShell, process.execPath, seedProcess, JSON.stringify(job)]
    const log = yield* runIsolated([...variables, ...command], folder, minutes)
    const file = join(folder, "history.json")
    const history = existsSync(file) ? (JSON.parse(readFileSync(file, "utf8")) as H) : undefined
    const failures =
      history === undefined ? [`the trial did not finish: ${log || "it timed out"}`] : runner.judge(history, plan)
    if (failures.length === 0 && !keeps) rmSync(folder, { recursive: true })
    return { plan, history, failures, folder, seconds: (performance.now() - start) / 1000 }
  })
})

/** Gives the results in the order of the plans. */
export const runPlans = Effect.fnUntraced(function* <P extends Plan, H>(
  { keeps, onResult, parallel, plans }: TrialOptions<P, H>,
  runner: Runner<P, H>
) {
  const run = yield* makeRunner(runner)
  const report = (result: SeedResult<P, H>) => Effect.sync(() => onResult?.(result))
  return yield* Effect.forEach(plans, (plan) => Effect.tap(run(plan, keeps), report), {
    concurrency: parallel
  })
})
