/** Runs plans, several at once, and reduces those that fail. */
import { rmSync } from "node:fs"
import { resolve } from "node:path"

import { requireVersions } from "@coterie/tools-engines"
import { Effect } from "effect"

import { bundleAgent } from "../harness/bundleAgent.ts"
import { makeRunner } from "../harness/runPlans.ts"
import { brokenDemands, type Outcome, type Violation } from "./core/brokenDemands.ts"
import type { Plan } from "./core/planSeed.ts"
import type { EngineName } from "./core/settings.ts"
import type { SeedJob } from "./Site.ts"

/** What happened in a seed. */
export interface History {
  readonly outcomes: ReadonlyArray<Outcome>
  /** The number of acknowledged writes. */
  readonly writes: number
  /** What a failed command has left in need of repair, so that no further step could be taken. */
  readonly leftBehind?: string | undefined
}

/** How a seed ended. */
export interface SeedResult extends History {
  readonly plan: Plan
  readonly seconds: number
  readonly broken: ReadonlyArray<Violation>
  /** Why the trial itself could not go on. */
  readonly unfinished: string | undefined
  /** The plan without the settings that make no difference to the first broken demand. */
  readonly reduced?: Plan
  /** Holds the logs. It is removed if the seed passes, unless `keeps` is set. */
  readonly folder: string
}

/** What to run. */
export interface TrialOptions {
  readonly plans: ReadonlyArray<Plan>
  readonly parallel: number
  /** The `coterie` program to judge. Default: a bundle of these sources. */
  readonly program?: string | undefined
  /** Whether a seed that fails runs again, once without each of its settings. */
  readonly reduces: boolean
  readonly keeps?: boolean
  readonly onResult?: (result: SeedResult) => void
}

/** Whether the seed ran to its end and broke no demand. */
export const hasPassed = ({ broken, unfinished }: Pick<SeedResult, "broken" | "unfinished">): boolean =>
  broken.length === 0 && unfinished === undefined

/** The programs of the engine's versions, oldest first; `undefined` for one that is missing. */
export const serversOf = (engine: EngineName): ReadonlyArray<string | undefined> =>
  (engine === "sentinel" || engine === "cluster" ? (["redis", "redis8", "valkey"] as const) : [engine])
    .flatMap((name) => requireVersions(name, "the trial of deployments"))
    .map(({ program }) => program)

const violations = ({ outcomes }: History, { settings }: Plan): ReadonlyArray<Violation> =>
  outcomes.flatMap((outcome) => brokenDemands(outcome, settings))

const docs = resolve(import.meta.dirname, "../../../../docs")

/** Gives the results in the order of the plans. */
export const runSeeds = Effect.fnUntraced(function* (options: TrialOptions) {
  const coterie = options.program ?? (yield* bundleAgent)
  const runPlan = yield* makeRunner<Plan, History>({
    trial: "deployments",
    seedProcess: new URL("seedProcess.ts", import.meta.url),
    prepare: (plan, folder) => {
      const servers = serversOf(plan.engine).map((program) => program ?? "false")
      return { job: { plan, servers, coterie, docs, folder } satisfies SeedJob }
    },
    judge: (history, plan) => violations(history, plan).map(({ demand }) => demand)
  })

  const reduce = Effect.fnUntraced(function* (plan: Plan, { demand }: Violation) {
    let reduced = plan
    for (const setting of plan.settings) {
      const fewer = { ...reduced, settings: reduced.settings.filter((other) => other !== setting) }
      const { failures, folder } = yield* runPlan(fewer, true)
      rmSync(folder, { recursive: true })
      if (failures.includes(demand)) reduced = fewer
    }
    return reduced
  })

  const judge = Effect.fnUntraced(function* (plan: Plan) {
    const { failures, history, ...run } = yield* runPlan(plan, options.keeps)
    const first: SeedResult =
      history === undefined
        ? { ...run, outcomes: [], writes: 0, broken: [], unfinished: failures[0] }
        : { ...run, ...history, broken: violations(history, plan), unfinished: undefined }
    const [violation] = options.reduces ? first.broken : []
    const result: SeedResult = violation === undefined ? first : { ...first, reduced: yield* reduce(plan, violation) }
    options.onResult?.(result)
    return result
  })

  return yield* Effect.forEach(options.plans, judge, { concurrency: options.parallel })
}, Effect.scoped)
