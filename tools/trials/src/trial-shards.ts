/**
 * `npm run trial:shards -- --seed N`: real processes that use only `runShards` go through the faults of a seed, over
 * PostgreSQL and over `peers` at once, or `--over` Kubernetes, Redis or Valkey. With `--bad-days` the faults are long
 * outages of the store and a broken release. Needs PostgreSQL, and root for network namespaces. Fails when the checker
 * finds a broken promise or too little happened.
 */
import { parseArgs } from "node:util"

import { Effect } from "effect"

import { oneOf, orUsage } from "./harness/commandLine.ts"
import { redisSetups } from "./harness/redisSetups.ts"
import { seedsOf } from "./harness/seedsOf.ts"
import { untilSignal } from "./harness/untilSignal.ts"
import { wholeNumber } from "./harness/wholeNumber.ts"
import { bundleHost } from "./shards/bundleHost.ts"
import { type Place, planStandbys } from "./shards/planFaults.ts"
import { runShardsTrial, type ShardsTrialOptions } from "./shards/runShardsTrial.ts"

const usage =
  "usage: npm run trial:shards -- [--seed N | --seed FIRST-LAST] [--over postgres|peers|kubernetes|valkey-cluster|...] [--calm SECONDS] [--bad-days]"

const readCommand = () => {
  const { values } = parseArgs({
    options: {
      seed: { type: "string", default: "1" },
      over: { type: "string" },
      calm: { type: "string" },
      "bad-days": { type: "boolean", default: false }
    }
  })
  const known: ReadonlyArray<Place> = ["postgres", "peers", "kubernetes", ...redisSetups]
  const places = values.over === undefined ? (["postgres", "peers"] as const) : [oneOf("over", values.over, known)]
  const badDays = values["bad-days"]
  if (badDays && values.over === "peers") throw new Error("--bad-days needs a store")
  return {
    seeds: seedsOf(values.seed),
    places: places.filter((place) => !badDays || place !== "peers"),
    badDays,
    calmSeconds: values.calm === undefined ? 0 : wholeNumber("calm", values.calm)
  }
}

/** Prints a run's result, and says whether it passed. */
const runAndPrint = (options: ShardsTrialOptions) =>
  Effect.map(runShardsTrial(options), ({ coverage, failure, seconds }) => {
    const counts = Object.entries(coverage).map(([name, count]) => `${name}=${count}`)
    const verdict = failure.length === 0 ? "passed" : "FAILED"
    const standbys = planStandbys(options.seed, options.place)
    const state = standbys === undefined ? "no state" : `state, standbys: ${standbys}`
    const head = `seed ${options.seed} over ${options.place} (${state}) ${verdict} in ${seconds.toFixed(0)} s: ${counts.join(" ")}`
    console.log([head, ...failure].join("\n  "))
    return failure.length === 0
  })

const runSeeds = Effect.fnUntraced(function* ({ badDays, calmSeconds, places, seeds }: ReturnType<typeof readCommand>) {
  const program = yield* bundleHost
  const failed: Array<number> = []
  for (const seed of seeds) {
    const passed = yield* Effect.forEach(
      places,
      (place) => runAndPrint({ place, seed, program, calmSeconds, badDays }),
      {
        concurrency: "unbounded"
      }
    )
    if (passed.includes(false)) failed.push(seed)
  }
  const list = failed.length === 0 ? "" : `; failed: ${failed.join(", ")}`
  console.log(`${seeds.length - failed.length} of ${seeds.length} seeds passed${list}`)
  return failed.length === 0
}, Effect.scoped)

process.exitCode = (await untilSignal(runSeeds(orUsage(readCommand, usage)))) ? 0 : 1
