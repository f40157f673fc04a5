/**
 * `npm run trial:diagnosis -- --engine E --seed N`: a real cluster goes through the faults of a seed, and a checker
 * compares what Coterie says with what a client meets. Needs root. Ends with 1 if a demand is broken. With `--record
 * PATTERN`, it records the scenes whose names match for the tests of the diagnosis instead.
 */
import { resolve } from "node:path"
import { parseArgs } from "node:util"

import { locate, locateCompanion } from "@coterie/tools-engines"

import { type EngineName, engines } from "./diagnosis/engines/engines.ts"
import { scenesOf } from "./diagnosis/record/scenes.ts"
import { describeSeed, tableOf } from "./diagnosis/report.ts"
import { runSeeds, serversOf, type TrialOptions } from "./diagnosis/runSeeds.ts"
import { oneOf, orUsage, requireNamespaces } from "./harness/commandLine.ts"
import { seedsOf } from "./harness/seedsOf.ts"
import { untilSignal } from "./harness/untilSignal.ts"
import { wholeNumber } from "./harness/wholeNumber.ts"

const all = Object.keys(engines) as ReadonlyArray<EngineName>
const usage = `usage: npm run trial:diagnosis -- [--engine ${all.join("|")}]... [--seed N | --seed FIRST-LAST]... [--parallel N] [--program FILE] [--record PATTERN]`

const recordings = resolve(import.meta.dirname, "../../../packages/node-agent/test/diagnosis/testdata")

const engineOf = (given: string): EngineName => {
  const engine = oneOf("engine", given, all)
  if (serversOf(engine).length === 0 || (engine === "etcd" && locate("etcdctl") === undefined))
    throw new Error(`${engine} or its client is missing; run npm run engines:install`)
  return engine
}

const patternOf = (given: string, chosen: ReadonlyArray<EngineName>): RegExp => {
  const pattern = new RegExp(given)
  const names = new Set(chosen.flatMap((engine) => scenesOf(engines[engine]).map(({ name }) => name)))
  if (![...names].some((name) => pattern.test(name)))
    throw new Error(`--record "${given}" matches none of these scenes: ${[...names].join(", ")}`)
  return pattern
}

const readCommand = (): TrialOptions => {
  const { values } = parseArgs({
    options: {
      engine: { type: "string", multiple: true, default: [...all] },
      seed: { type: "string", multiple: true, default: ["1"] },
      parallel: { type: "string", default: "6" },
      program: { type: "string" },
      record: { type: "string" }
    }
  })
  requireNamespaces()
  const chosen = values.engine.map(engineOf)
  return {
    engines: chosen,
    seeds: values.seed.flatMap((range) => seedsOf(range)),
    parallel: wholeNumber("parallel", values.parallel),
    program: values.program === undefined ? undefined : resolve(values.program),
    record: values.record === undefined ? undefined : { scenes: patternOf(values.record, chosen), folder: recordings }
  }
}

const options = orUsage(readCommand, usage)
if (options.engines.includes("nats") && locateCompanion("nats", "nats") === undefined)
  console.log("The program `nats` is not installed, so the own tool of NATS is only /healthz.")
const results = await untilSignal(runSeeds({ ...options, onResult: (result) => console.log(describeSeed(result)) }))
if (options.record === undefined) console.log(`\n${tableOf(results)}`)
process.exitCode = results.every(({ failures }) => failures.length === 0) ? 0 : 1
