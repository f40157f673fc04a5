/**
 * `npm run trial:deployments -- --engine E --seed N`: Coterie stops, restarts and hands over on a real cluster with the
 * settings of a seed, and the servers show what it has done. Needs root. Ends with 1 if a demand is broken.
 */
import { existsSync } from "node:fs"
import { resolve } from "node:path"
import { parseArgs } from "node:util"

import { allSteps, type Plan, planSeed } from "./deployments/core/planSeed.ts"
import { type EngineName, fits, seedsPerRound, type Setting, settingsOf } from "./deployments/core/settings.ts"
import { describeSeed, tableOf } from "./deployments/report.ts"
import { hasPassed, runSeeds, serversOf, type TrialOptions } from "./deployments/runSeeds.ts"
import { oneOf, orUsage, requireNamespaces } from "./harness/commandLine.ts"
import { seedsOf } from "./harness/seedsOf.ts"
import { untilSignal } from "./harness/untilSignal.ts"
import { wholeNumber } from "./harness/wholeNumber.ts"

const all = Object.keys(seedsPerRound) as ReadonlyArray<EngineName>
const usage = `usage: npm run trial:deployments -- [--engine ${all.join("|")}]... [--seed N | --seed FIRST-LAST]... [--with SETTING,...] [--steps STEP,...] [--throttle] [--parallel N] [--program FILE] [--no-reduce] [--keep]`

const namesIn = <Name extends string>(flag: string, list: string, known: ReadonlyArray<Name>) =>
  list.split(",").map((given) => oneOf(flag, given, known))

const settingsIn = (list: string, engine: EngineName): ReadonlyArray<Setting> => {
  const settings = list === "stock" ? [] : namesIn("with", list, settingsOf(engine))
  const odd = settings.find((setting, index) => !fits(setting, settings.slice(0, index)))
  if (odd !== undefined) throw new Error(`--with: ${odd} contradicts a setting before it`)
  return settings
}

const readCommand = (): TrialOptions => {
  const { values } = parseArgs({
    allowNegative: true,
    options: {
      engine: { type: "string", multiple: true, default: [...all] },
      seed: { type: "string", multiple: true },
      with: { type: "string" },
      steps: { type: "string" },
      throttle: { type: "boolean", default: false },
      parallel: { type: "string", default: "2" },
      program: { type: "string" },
      reduce: { type: "boolean", default: true },
      keep: { type: "boolean", default: false }
    }
  })
  requireNamespaces()
  const program = values.program === undefined ? undefined : resolve(values.program)
  if (program !== undefined && !existsSync(program)) throw new Error(`--program: there is no file ${program}`)
  const plansOf = (engine: EngineName): ReadonlyArray<Plan> => {
    if (serversOf(engine).includes(undefined))
      throw new Error(`a version of ${engine} is missing; run npm run engines:install`)
    const chosen = {
      ...(values.with !== undefined && { settings: settingsIn(values.with, engine) }),
      ...(values.steps !== undefined && { steps: namesIn("steps", values.steps, allSteps) }),
      isThrottled: values.throttle
    }
    const ranges = values.seed ?? [values.with === undefined ? `1-${seedsPerRound[engine]}` : "0"]
    return ranges.flatMap((range) => seedsOf(range, 0)).map((seed) => Object.assign(planSeed(engine, seed), chosen))
  }
  return {
    plans: namesIn("engine", values.engine.join(), all).flatMap(plansOf),
    parallel: wholeNumber("parallel", values.parallel),
    program,
    reduces: values.reduce,
    keeps: values.keep
  }
}

const results = await untilSignal(
  runSeeds({ ...orUsage(readCommand, usage), onResult: (result) => console.log(describeSeed(result)) })
)
console.log(`\n${tableOf(results)}`)
process.exitCode = results.every(hasPassed) ? 0 : 1
