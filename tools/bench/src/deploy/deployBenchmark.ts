/**
 * Shards that take 7 s to load, through a rolling restart and a crash: with standbys, without `state`, and on Effect's
 * own cluster.
 */
import { bundleProgram } from "@coterie/tools-trials/harness/bundleProgram"
import { chosenBy } from "@coterie/tools-trials/harness/commandLine"
import { Effect } from "effect"

import type { ScenarioName, SystemName } from "./core/missedGoals.ts"
import { costAtRest } from "./costAtRest.ts"
import type { DeployReport } from "./deployTables.ts"
import { runScenarios, scenarioNames, shardCount } from "./runScenarios.ts"
import { startService } from "./startService.ts"

/** What to run; an empty list means all. */
export interface DeployOptions {
  /** Besides the scenarios of a service: `rest`. */
  readonly scenarios: ReadonlyArray<string>
  readonly systems: ReadonlyArray<string>
  /** How long each cost at rest is measured. */
  readonly seconds: number
}

const systemNames = ["standbys", "no-state", "effect"] as const

/** One service, and what happens to it. */
type Run = readonly [SystemName, ReadonlyArray<ScenarioName>]

/** Throws `CommandError` for an unknown name, before anything starts. */
export const deployBenchmark = (options: DeployOptions, say: (line: string) => void): Promise<DeployReport> => {
  const parts = chosenBy("scenario", options.scenarios, [...scenarioNames, "rest"])
  const systems = chosenBy("system", options.systems, systemNames)
  const names = scenarioNames.filter((name) => parts.includes(name))
  const runs = names.length === 0 ? [] : systems.map((system): Run => [system, names])
  if (systems.includes("standbys") && names.includes("kill")) runs.push(["nothing-to-load", ["kill"]])
  const rests = (parts.includes("rest") ? [64, 640] : []).flatMap((shards) =>
    [true, false].map((hasState) => ({ shards, hasState }))
  )

  return Effect.gen(function* () {
    const coterie = yield* bundleProgram(new URL("coterieService.ts", import.meta.url))
    const effect = yield* bundleProgram(new URL("effectService.ts", import.meta.url))
    const runSystem = Effect.fnUntraced(function* ([system, its]: Run) {
      const service = yield* startService({
        program: system === "effect" ? effect : coterie,
        shards: shardCount,
        loadMillis: system === "nothing-to-load" ? 0 : 7000,
        hasClients: true,
        hasState: system === "standbys"
      })
      return yield* Effect.promise(() => runScenarios(service, { names: its, say, system }))
    }, Effect.scoped)
    // The systems mostly wait, so they run at the same time. The parts that measure the processor run alone.
    const found = yield* Effect.forEach(runs, runSystem, { concurrency: "unbounded" })
    const rows = found.flat().toSorted((left, right) => names.indexOf(left.scenario) - names.indexOf(right.scenario))
    const atRest = yield* Effect.forEach(rests, (rest) => costAtRest({ ...rest, program: coterie }, options.seconds))
    return { rows, atRest }
  }).pipe(Effect.scoped, Effect.runPromise)
}
