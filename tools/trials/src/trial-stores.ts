/**
 * `npm run trial:stores -- --seed N`: a leader, shards and up to 100 jobs share a real store, and a machine dies. Fails
 * when a demand is broken.
 */
import { resolve } from "node:path"
import { parseArgs } from "node:util"

import { Effect } from "effect"

import { bundleProgram } from "./harness/bundleProgram.ts"
import { oneOf, orUsage } from "./harness/commandLine.ts"
import { seedsOf } from "./harness/seedsOf.ts"
import { untilSignal } from "./harness/untilSignal.ts"
import { wholeNumber } from "./harness/wholeNumber.ts"
import { describePlan, type Plan, planSeed, storeNames, storeOf } from "./stores/core/planSeed.ts"
import { replicaModule, runStoresTrial } from "./stores/runStoresTrial.ts"

const usage = `usage: npm run trial:stores -- [--seed N | --seed FIRST-LAST] [--over ${storeNames.join("|")}] [--parallel N] [--other CHECKOUT [--mixed]] [--log]`

const readCommand = () => {
  const { values } = parseArgs({
    options: {
      seed: { type: "string", default: "1" },
      over: { type: "string" },
      parallel: { type: "string", default: "1" },
      other: { type: "string" },
      mixed: { type: "boolean", default: false },
      log: { type: "boolean", default: false }
    }
  })
  const store = values.over === undefined ? undefined : oneOf("over", values.over, storeNames)
  if (values.mixed && values.other === undefined) throw new Error("--mixed needs --other")
  const plans = seedsOf(values.seed).map((seed) => planSeed(store ?? storeOf(seed), seed))
  return { ...values, plans, parallel: wholeNumber("parallel", values.parallel) }
}

const runSeeds = Effect.fnUntraced(function* ({ log, mixed, other, parallel, plans }: ReturnType<typeof readCommand>) {
  const first = yield* bundleProgram(replicaModule, other === undefined ? undefined : resolve(other))
  const second = mixed ? yield* bundleProgram(replicaModule) : first
  const runAndPrint = Effect.fnUntraced(function* (plan: Plan) {
    const result = yield* runStoresTrial(plan, [first, second, first])
    const { broken, openTransactions, slowest } = result
    const resumed = slowest
      .map(({ kind, millis }) => `${kind} ${millis === Infinity ? "never" : `${(millis / 1000).toFixed(1)} s`}`)
      .join(", ")
    const head = `seed ${plan.seed} over ${plan.store} (${describePlan(plan)}) ${broken.length === 0 ? "passed" : "FAILED"}: ${openTransactions} transactions left open; resumed: ${resumed}`
    console.log([head, ...broken, ...(log ? result.log : [])].join("\n  "))
    return broken.length === 0
  })
  const passed = (yield* Effect.forEach(plans, runAndPrint, { concurrency: parallel })).filter(Boolean)
  console.log(`${passed.length} of ${plans.length} seeds passed`)
  return passed.length === plans.length
}, Effect.scoped)

process.exitCode = (await untilSignal(runSeeds(orUsage(readCommand, usage)))) ? 0 : 1
