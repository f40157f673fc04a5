/**
 * `npm run trial:shards -- --seed N`: real processes that use only `runShards` go through the faults of a seed, over PostgreSQL and over
 * `peers` at once, or `--over` Kubernetes, Redis or Valkey. With `--bad-days` the faults are long outages of the store and a broken release.
 * Needs PostgreSQL, and root for network namespaces. Fails when the checker finds a broken promise or too little happened.
 */
import { parseArgs } from "node:util"

import { Effect } from "effect"

import { redisSetups } from "./harness/redisSetups.ts"
import { untilSignal } from "./harness/untilSignal.ts"
import { wholeNumber } from "./harness/wholeNumber.ts"
import { bundleHost } from "./shards/bundleHost.ts"
import { type Place, planStandbys } from "./shards/planFaults.ts"
import { runShardsTrial, type ShardsTrialOptions } from "./shards/runShardsTrial.ts"

const usage =
  "usage: npm run trial:shards -- [--seed N | --seed FIRST-LAST] [--over postgres|peers|kubernetes|valkey-cluster|...] [--calm SECONDS] [--bad-days]"

const readCommand = () => {
  try {
    const { values } = parseArgs({
      options: {
        seed: { type: "string", default: "1" },
        over: { type: "string" },
        calm: { type: "string" },
        "bad-days": { type: "boolean", default: false }
      }
    })
    const [first = 1, last = first, ...more] = values.seed.split("-").map((text) => wholeNumber("seed", text))
    if (last < first || more.length > 0)
      return `--seed is a number or a range such as 1-50, not "${values.seed}"`
    const places = (["postgres", "peers", "kubernetes", ...redisSetups] satisfies Array<Place>).filter(
      (place) =>
        values.over === undefined ? place === "postgres" || place === "peers" : values.over === place
    )
    if (places.length === 0)
      return `--over is postgres, peers, kubernetes, ${redisSetups.join(", ")}, not "${values.over}"`
    const badDays = values["bad-days"]
    if (badDays && values.over === "peers") return "--bad-days needs a store"
    const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index)
    return {
      seeds,
      places: places.filter((place) => !badDays || place !== "peers"),
      badDays,
      calmSeconds: values.calm === undefined ? 0 : wholeNumber("calm", values.calm)
    }
  } catch (cause) {
    return cause instanceof Error ? cause.message : String(cause)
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

const runSeeds = Effect.fnUntraced(function* ({
  badDays,
  calmSeconds,
  places,
  seeds
}: Exclude<typeof command, string>) {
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

const command = readCommand()
if (typeof command === "string") {
  console.error(`${command}\n${usage}`)
  process.exitCode = 2
} else {
  process.exitCode = (await untilSignal(runSeeds(command))) ? 0 : 1
}
