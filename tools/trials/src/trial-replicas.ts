/**
 * `npm run trial:replicas -- --engine E --seed N`: `examples/platform.ts` moves the replicas of real groups while nodes come, go and fail, and
 * the engines show what it has done. Needs root. Ends with 1 if a promise is broken.
 */
import { parseArgs } from "node:util"

import { locate, missingFor } from "@coterie/tools-engines"

import { seedsOf } from "./harness/seedsOf.ts"
import { untilSignal } from "./harness/untilSignal.ts"
import { wholeNumber } from "./harness/wholeNumber.ts"
import { accidentKinds, engineNames, planSeed } from "./replicas/core/planSeed.ts"
import { describeSeed, tablesOf } from "./replicas/report.ts"
import { runSeeds, type TrialOptions } from "./replicas/runSeeds.ts"

const usage = `usage: npm run trial:replicas -- [--engine ${engineNames.join("|")}]... [--seed N | --seed FIRST-LAST] [--groups N] [--rounds N] [--accidents none | KIND,...] [--parallel N] [--keep]`

const engineNamed = (given: string) => {
  const engine = engineNames.find((name) => name === given)
  if (engine === undefined) throw new Error(`--engine is ${engineNames.join(" or ")}, not "${given}"`)
  if (locate(engine) === undefined) throw new Error(`${engine} is missing; run npm run engines:install`)
  return engine
}

const accidentNamed = (given: string) => {
  const kind = accidentKinds.find((name) => name === given)
  if (kind === undefined) throw new Error(`--accidents takes ${accidentKinds.join(", ")}, not "${given}"`)
  return kind
}

const readCommand = (): TrialOptions => {
  const { values } = parseArgs({
    options: {
      engine: { type: "string", multiple: true, default: [...engineNames] },
      seed: { type: "string", default: "1-5" },
      groups: { type: "string", default: "12" },
      rounds: { type: "string", default: "3" },
      accidents: { type: "string" },
      parallel: { type: "string", default: "1" },
      keep: { type: "boolean", default: false }
    }
  })
  const missing = missingFor("network-namespaces")
  if (missing !== undefined) throw new Error(`the trial needs network namespaces: ${missing}`)
  const size = {
    groups: wholeNumber("groups", values.groups),
    rounds: wholeNumber("rounds", values.rounds),
    accidents: values.accidents === "none" ? [] : values.accidents?.split(",").map(accidentNamed)
  }
  if (new Set(size.accidents).size < (size.accidents?.length ?? 0))
    throw new Error("--accidents takes each kind once")
  if (size.groups % 4 !== 0)
    throw new Error(
      `--groups is a multiple of 4, so that the first four nodes begin in balance, not ${size.groups}`
    )
  const engines = values.engine.map(engineNamed)
  return {
    plans: seedsOf(values.seed).flatMap((seed) => engines.map((engine) => planSeed(engine, seed, size))),
    parallel: wholeNumber("parallel", values.parallel),
    keeps: values.keep
  }
}

const orUsage = (): TrialOptions => {
  try {
    return readCommand()
  } catch (cause) {
    console.error(`${cause instanceof Error ? cause.message : String(cause)}\n${usage}`)
    return process.exit(2)
  }
}

const results = await untilSignal(
  runSeeds({ ...orUsage(), onResult: (result) => console.log(describeSeed(result)) })
)
console.log(`\n${tablesOf(results)}`)
process.exitCode = results.every(({ failures }) => failures.length === 0) ? 0 : 1
