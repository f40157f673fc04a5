import { requireEngine } from "@coterie/tools-engines"
import { Effect } from "effect"
import { assert, it } from "vitest"

import { bundleProgram } from "../../src/harness/bundleProgram.ts"
import { planSeed } from "../../src/stores/core/planSeed.ts"
import { replicaModule, runStoresTrial } from "../../src/stores/runStoresTrial.ts"

const suite = "the trial of stores"
const isAvailable = requireEngine("postgres", suite).available && requireEngine("pgbouncer", suite).available

it.skipIf(!isAvailable)(`${suite} breaks no demand with the manual's recipes for PostgreSQL`, async () => {
  const plan = planSeed("postgres", 3)
  assert.deepInclude(plan, { jobs: 40, distanceMillis: 30, hasPgBouncer: true })
  const trial = Effect.flatMap(bundleProgram(replicaModule), (program) =>
    runStoresTrial(plan, [program, program, program])
  )
  const { broken, log } = await Effect.runPromise(Effect.scoped(trial))
  assert.isEmpty(
    broken,
    [`npm run trial:stores -- --over postgres --seed ${plan.seed}`, ...broken, ...log.slice(0, 40)].join("\n")
  )
})
