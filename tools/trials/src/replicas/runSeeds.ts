/** Runs plans, each in namespaces of its own. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"

import { engines, locate } from "@coterie/tools-engines"
import { Effect } from "effect"

import { bundleProgram } from "../harness/bundleProgram.ts"
import { runIsolated } from "../harness/runIsolated.ts"
import { brokenPromises, type History } from "./core/brokenPromises.ts"
import type { Plan } from "./core/planSeed.ts"
import { launcherOf } from "./launcher.ts"

/** What the process of one seed is told. */
export interface SeedJob {
  readonly plan: Plan
  /** The path of the example's bundle. */
  readonly program: string
  readonly folder: string
}

/** How a seed ended. */
export interface SeedResult<P = Plan, H = History> {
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
export interface TrialOptions<P = Plan, H = History> {
  readonly plans: ReadonlyArray<P>
  readonly parallel: number
  readonly keeps?: boolean
  readonly onResult?: (result: SeedResult<P, H>) => void
}

/** How a plan is run and judged. */
interface Runner<P, H> {
  /** The module of a seed's process. It gets the job as JSON, and writes `history.json` into the directory. */
  readonly seedProcess: URL
  readonly prepare: (
    plan: P,
    folder: string
  ) => { readonly job: object; readonly variables: ReadonlyArray<string>; readonly minutes: number }
  readonly judge: (history: H) => ReadonlyArray<string>
}

const root = resolve(import.meta.dirname, "../../../..")

/** As the first process of its namespace, a shell reaps the replicas that outlive their agent. Node would leave zombies. */
const underShell = ["sh", "-c", '"$@"; exit', "sh"]

/** Dozens of servers share the machine, and Go's spare threads would spin in each of them. */
const oneThread = "GOMAXPROCS=1"

/** Gives the results in the order of the plans. */
export const runPlans = Effect.fnUntraced(function* <P extends Pick<Plan, "engine" | "seed">, H>(
  { keeps, onResult, parallel, plans }: TrialOptions<P, H>,
  runner: Runner<P, H>
) {
  const seedProcess = yield* bundleProgram(runner.seedProcess)

  const run = Effect.fnUntraced(function* (plan: P): Effect.fn.Return<SeedResult<P, H>> {
    const start = performance.now()
    const folder = mkdtempSync(join(tmpdir(), `coterie-replicas-${plan.engine}-${plan.seed}-`))
    const { job, minutes, variables } = runner.prepare(plan, folder)
    const command = [...underShell, process.execPath, seedProcess, JSON.stringify(job)]
    const log = yield* runIsolated([...variables, oneThread, ...command], folder, minutes)
    const file = join(folder, "history.json")
    const history = existsSync(file) ? (JSON.parse(readFileSync(file, "utf8")) as H) : undefined
    const failures =
      history === undefined ? [`the trial did not finish: ${log || "it timed out"}`] : runner.judge(history)
    if (failures.length === 0 && keeps !== true) rmSync(folder, { recursive: true })
    const result = { plan, history, failures, folder, seconds: (performance.now() - start) / 1000 }
    onResult?.(result)
    return result
  })

  return yield* Effect.forEach(plans, run, { concurrency: parallel })
})

/** Runs them with the host of the example. */
export const runSeeds = Effect.fnUntraced(function* (options: TrialOptions) {
  const program = yield* bundleProgram(new URL("../../../../examples/platform.ts", import.meta.url))
  return yield* runPlans(options, {
    seedProcess: new URL("seedProcess.ts", import.meta.url),
    prepare: (plan, folder) => {
      // The host finds the engine on its PATH, and the bundled agent finds its version by NODE_PATH.
      const launcher = launcherOf(locate(plan.engine) ?? "missing", plan.isCareless)
      writeFileSync(join(folder, engines[plan.engine].binary), launcher, { mode: 0o755 })
      return {
        job: { plan, program, folder } satisfies SeedJob,
        variables: [`PATH=${folder}:${process.env["PATH"]}`, `NODE_PATH=${join(root, "node_modules")}`],
        minutes: 10 + 3 * plan.accidents.length
      }
    },
    judge: brokenPromises
  })
}, Effect.scoped)
