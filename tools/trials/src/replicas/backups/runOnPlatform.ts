/** Runs a program that drives a `BackedUpPlatform`, in namespaces of its own. */
import { Effect } from "effect"

import { runPlans } from "../../harness/runPlans.ts"
import type { Plan } from "../builtIn/core/planSteps.ts"
import { commandOf, installEngine } from "../builtIn/runSeeds.ts"
import type { SeedJob } from "../builtIn/Site.ts"

/** The program gets a `SeedJob`, and writes `history.json` unless it fails. Gives one result for each engine. */
export const runOnPlatform = Effect.fnUntraced(function* <History>(
  seedProcess: URL,
  engines: ReadonlyArray<Plan["engine"]>,
  megabytes: number
) {
  const coterie = yield* commandOf(undefined)
  const plans = engines.map((engine) => ({ engine, seed: 1, groups: 2, megabytes, steps: [] }))
  return yield* runPlans<Plan, History>(
    { plans, parallel: 1 },
    {
      trial: "backups",
      seedProcess,
      prepare: (plan, folder) => ({
        job: { plan, coterie, folder } satisfies SeedJob,
        variables: installEngine(plan.engine, folder, {}),
        minutes: 12 + megabytes / 50
      }),
      judge: () => []
    }
  )
}, Effect.scoped)
