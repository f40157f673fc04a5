/**
 * `npm run trial:replicas -- --engine E --seed N`: `examples/platform.ts` moves the replicas of real groups while nodes
 * come, go and fail, and the engines show what it has done. With `--built-in`, the single executable runs the groups'
 * whole life, and with `--applications`, real applications use a group. Needs root. Ends with 1 if a promise is
 * broken.
 */
import { parseArgs } from "node:util"

import { locate } from "@coterie/tools-engines"

import { oneOf, orUsage, requireNamespaces } from "./harness/commandLine.ts"
import { seedsOf } from "./harness/seedsOf.ts"
import { untilSignal } from "./harness/untilSignal.ts"
import { wholeNumber } from "./harness/wholeNumber.ts"
import { applicationsOf, stepNames } from "./replicas/applications/core/judge.ts"
import { describeApplications, runApplications } from "./replicas/applications/runApplications.ts"
import {
  ailmentKinds,
  confinedKinds,
  falseAlarmKinds,
  historyKinds,
  machineAccidents,
  planSteps,
  powerKinds,
  type Size,
  type StepKind,
  stepKinds,
  tenantKinds
} from "./replicas/builtIn/core/planSteps.ts"
import { builtInTable, describeBuiltInSeed } from "./replicas/builtIn/report.ts"
import { runBuiltInSeeds } from "./replicas/builtIn/runSeeds.ts"
import { accidentKinds, type EngineName, engineNames, planSeed } from "./replicas/core/planSeed.ts"
import { describeSeed, tablesOf } from "./replicas/report.ts"
import { runSeeds } from "./replicas/runSeeds.ts"

const usage = `usage: npm run trial:replicas -- [--engine ${engineNames.join("|")}]... [--seed N | --seed FIRST-LAST] [--groups N] [--parallel N] [--keep]
  with the example's host: [--rounds N] [--accidents none | KIND,...]
  with --built-in:         [--unattended [--three-machines | --noise MINUTES | --history | --tenants | --confined | --power-cuts]] [--steps KIND,...] [--megabytes N] [--oldest] [--program FILE | --program sources]
  with --applications:     [--steps KIND,...] [--oldest] [--program FILE | --program sources]`

const engineNamed = (given: string) => {
  const engine = oneOf("engine", given, engineNames)
  if (locate(engine) === undefined) throw new Error(`${engine} is missing; run npm run engines:install`)
  return engine
}

const kindsOf = <Kind extends string>(flag: string, kinds: ReadonlyArray<Kind>, list: string | undefined) =>
  list?.split(",").map((given) => oneOf(flag, given, kinds))

const readFlags = () =>
  parseArgs({
    options: {
      engine: { type: "string", multiple: true, default: [...engineNames] },
      seed: { type: "string", default: "1-5" },
      groups: { type: "string" },
      parallel: { type: "string", default: "1" },
      keep: { type: "boolean", default: false },
      rounds: { type: "string" },
      accidents: { type: "string" },
      "built-in": { type: "boolean" },
      unattended: { type: "boolean" },
      "three-machines": { type: "boolean" },
      noise: { type: "string" },
      history: { type: "boolean" },
      tenants: { type: "boolean" },
      confined: { type: "boolean" },
      "power-cuts": { type: "boolean" },
      applications: { type: "boolean" },
      steps: { type: "string" },
      megabytes: { type: "string" },
      oldest: { type: "boolean" },
      program: { type: "string" }
    }
  }).values

type Flags = ReturnType<typeof readFlags>

/** Runs the seeds, prints the results, and gives each seed's failures. */
type Trial = () => Promise<ReadonlyArray<{ readonly failures: ReadonlyArray<string> }>>

const optionsOf = <P>(flags: Flags, plan: (engine: EngineName, seed: number) => P) => {
  const engines = flags.engine.map(engineNamed)
  return {
    plans: seedsOf(flags.seed).flatMap((seed) => engines.map((engine) => plan(engine, seed))),
    parallel: wholeNumber("parallel", flags.parallel),
    keeps: flags.keep
  }
}

const withExample = (flags: Flags): Trial => {
  const size = {
    groups: wholeNumber("groups", flags.groups ?? "12"),
    rounds: wholeNumber("rounds", flags.rounds ?? "3"),
    accidents: flags.accidents === "none" ? [] : kindsOf("accidents", accidentKinds, flags.accidents)
  }
  if (new Set(size.accidents).size < (size.accidents?.length ?? 0)) throw new Error("--accidents takes each kind once")
  if (size.groups % 4 !== 0)
    throw new Error(`--groups is a multiple of 4, so that the first four nodes begin in balance, not ${size.groups}`)
  const options = optionsOf(flags, (engine, seed) => planSeed(engine, seed, size))
  return async () => {
    const results = await untilSignal(runSeeds({ ...options, onResult: (one) => console.log(describeSeed(one)) }))
    console.log(`\n${tablesOf(results)}`)
    return results
  }
}

const possibleSteps = (flags: Flags): ReadonlyArray<StepKind> => {
  if (flags.unattended !== true) return stepKinds
  if ("history" in flags) return [...stepKinds, ...historyKinds, "death"]
  if ("tenants" in flags) return tenantKinds
  if ("confined" in flags) return confinedKinds
  if ("power-cuts" in flags) return powerKinds
  if ("noise" in flags) return falseAlarmKinds
  return "three-machines" in flags ? ailmentKinds : [...ailmentKinds, ...machineAccidents]
}

const sizeOf = (flags: Flags): Size => {
  const possible = possibleSteps(flags)
  const steps =
    kindsOf("steps", possible, flags.steps) ?? ("noise" in flags || "confined" in flags ? possible : undefined)
  return {
    groups: wholeNumber(
      "groups",
      flags.groups ?? (flags.unattended === true && !("tenants" in flags || "confined" in flags) ? "1" : "2")
    ),
    megabytes:
      steps?.some((kind) => kind === "move" || kind === "defragment") === true
        ? wholeNumber("megabytes", flags.megabytes ?? ("confined" in flags ? "5" : "1000"))
        : 0,
    steps,
    isUnattended: flags.unattended,
    isHistory: flags.history,
    hasTenants: flags.tenants,
    isConfined: flags.confined,
    hasPowerCuts: flags["power-cuts"],
    hasThreeMachines: ["three-machines", "noise", "tenants"].some((flag) => flag in flags),
    noiseMinutes: flags.noise === undefined ? undefined : wholeNumber("noise", flags.noise)
  }
}

const withBuiltIn = (flags: Flags): Trial => {
  const size = sizeOf(flags)
  if (size.isConfined === true && size.groups < 2)
    throw new Error(`--confined needs at least 2 groups, not ${size.groups}`)
  if (size.hasPowerCuts === true && locate("xfsIo") === undefined)
    throw new Error("xfs_io is missing; run npm run engines:install")
  const options = optionsOf(flags, (engine, seed) => planSteps(engine, seed, size))
  const programs = { program: flags.program, isOldest: flags.oldest }
  return async () => {
    const results = await untilSignal(
      runBuiltInSeeds({ ...options, ...programs, onResult: (one) => console.log(describeBuiltInSeed(one)) })
    )
    console.log(`\n${builtInTable(results)}`)
    return results
  }
}

const withApplications = (flags: Flags): Trial => {
  const wrong = ["rounds", "accidents", "groups", "megabytes", "unattended"].find((flag) => flag in flags)
  if (wrong !== undefined) throw new Error(`--${wrong} excludes --applications`)
  const steps = kindsOf("steps", stepNames, flags.steps) ?? stepNames
  const options = optionsOf(flags, (engine, seed) => ({
    engine,
    seed,
    steps,
    applications: applicationsOf[engine]
  }))
  const programs = { program: flags.program, isOldest: flags.oldest }
  return () =>
    untilSignal(runApplications({ ...options, ...programs, onResult: (one) => console.log(describeApplications(one)) }))
}

const readCommand = (): Trial => {
  const flags = readFlags()
  requireNamespaces()
  const [mode, other] = ["three-machines", "noise", "history", "tenants", "confined", "power-cuts"].filter(
    (flag) => flag in flags
  )
  if (mode !== undefined && flags.unattended !== true) throw new Error(`--${mode} needs --unattended`)
  if (other !== undefined) throw new Error(`--${mode} excludes --${other}`)
  if (flags.applications === true) return withApplications(flags)
  const isBuiltIn = flags["built-in"] === true
  const foreign = isBuiltIn ? ["rounds", "accidents"] : ["unattended", "steps", "megabytes", "oldest", "program"]
  const wrong = foreign.find((flag) => flag in flags)
  if (wrong !== undefined) throw new Error(`--${wrong} ${isBuiltIn ? "excludes" : "needs"} --built-in`)
  return isBuiltIn ? withBuiltIn(flags) : withExample(flags)
}

const results = await orUsage(readCommand, usage)()
process.exitCode = results.every(({ failures }) => failures.length === 0) ? 0 : 1
