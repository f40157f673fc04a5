/** Runs plans with the host of the example. */
import { writeFileSync } from "node:fs"
import { join, resolve } from "node:path"

import { engines, locate } from "@coterie/tools-engines"
import { Effect } from "effect"

import { bundleProgram } from "../harness/bundleProgram.ts"
import { runPlans, type TrialOptions } from "../harness/runPlans.ts"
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

const root = resolve(import.meta.dirname, "../../../..")

/** Dozens of servers share the machine, and Go's spare threads would spin in each of them. */
export const oneThread = "GOMAXPROCS=1"

/** Gives the results in the order of the plans. */
export const runSeeds = Effect.fnUntraced(function* (options: TrialOptions<Plan, History>) {
  const program = yield* bundleProgram(new URL("../../../../examples/platform.ts", import.meta.url))
  return yield* runPlans(options, {
    trial: "replicas",
    seedProcess: new URL("seedProcess.ts", import.meta.url),
    prepare: (plan, folder) => {
      // The host finds the engine on its PATH, and the bundled agent finds its version by NODE_PATH.
      const launcher = launcherOf(locate(plan.engine) ?? "missing", plan.isCareless)
      writeFileSync(join(folder, engines[plan.engine].binary), launcher, { mode: 0o755 })
      return {
        job: { plan, program, folder } satisfies SeedJob,
        variables: [oneThread, `PATH=${folder}:${process.env["PATH"]}`, `NODE_PATH=${join(root, "node_modules")}`],
        minutes: 10 + 3 * plan.accidents.length
      }
    },
    judge: brokenPromises
  })
}, Effect.scoped)
