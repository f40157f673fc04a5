/**
 * `npm run trial:restart -- [--seed N] [--handovers N] [PART ...]`: restarts all nodes of each cluster under a writer:
 * with Coterie, with and without agents, and with the usual script. The part `handovers` moves the primary under
 * Sentinel instead. Prints Markdown tables, and ends with 1 if Coterie has broken a demand.
 */
import { parseArgs } from "node:util"

import { Cause, Duration, Effect, Random } from "effect"

import { bundleAgent } from "./harness/bundleAgent.ts"
import { orUsage } from "./harness/commandLine.ts"
import { untilSignal } from "./harness/untilSignal.ts"
import { wholeNumber } from "./harness/wholeNumber.ts"
import { brokenBy, tryHandOvers } from "./restart/handOvers.ts"
import { untilKilled, withCoterie, withScript } from "./restart/rounds.ts"
import { type Scenario, scenarios, titleOf } from "./restart/scenarios.ts"
import { startSite } from "./restart/Site.ts"
import { handOverTable, type RestartRow, restartTable } from "./restart/tables.ts"

const parts = [...Object.keys(scenarios), "handovers"]
const usage = `usage: npm run trial:restart -- [--seed N] [--handovers N] [${parts.join("|")} ...]`

const readCommand = () => {
  const { positionals, values } = parseArgs({
    options: { seed: { type: "string", default: "1" }, handovers: { type: "string", default: "20" } },
    allowPositionals: true
  })
  const unknown = positionals.find((part) => !parts.includes(part))
  if (unknown !== undefined) throw new Error(`there is no part "${unknown}"`)
  return {
    seed: wholeNumber("seed", values.seed),
    handOvers: wholeNumber("handovers", values.handovers),
    chosen: positionals.length === 0 ? parts : positionals
  }
}

const { chosen, handOvers, seed } = orUsage(readCommand, usage)
const rows: Array<RestartRow> = []
const broken: Array<string> = []

const keep = (row: RestartRow): void => {
  rows.push(row)
  console.error(restartTable([row]), row.report.broken)
}

/** The kill comes at this share of the time that the whole restart took. */
const tryCoterie = Effect.fnUntraced(function* (
  program: string,
  scenario: Scenario,
  hasAgents: boolean,
  share: number
) {
  const site = yield* startSite(program, scenario, hasAgents)
  const cluster = titleOf(scenario)
  const how = hasAgents ? "with agents" : "without agents"
  const whole = yield* withCoterie(site)
  keep({ cluster, how, report: whole })
  broken.push(...whole.broken.map((text) => `${cluster}, ${how}: ${text}`))
  if (scenario.upgradesFrom !== undefined || whole.broken.length > 0) return
  const killed = yield* untilKilled(site, Duration.times(whole.duration, share))
  keep({ cluster, how: `${how}, killed`, report: killed })
  const earlier = (yield* whole.lostByNow) === 0 ? [] : ["writes of the first round are lost"]
  broken.push(...[...killed.broken, ...earlier].map((text) => `${cluster}, ${how}, killed: ${text}`))
}, Effect.scoped)

const tryScript = Effect.fnUntraced(function* (program: string, scenario: Scenario) {
  const report = yield* Effect.flatMap(startSite(program, scenario, false), withScript)
  keep({ cluster: titleOf(scenario), how: "the usual script", report })
}, Effect.scoped)

/** A part that cannot go on is reported, and the next one runs. */
const orReport = (part: string) =>
  Effect.catchCause((cause) =>
    Effect.sync(() => {
      broken.push(`${part}: ${Cause.pretty(cause)}`)
      console.error(broken.at(-1))
    })
  )

const trial = Effect.gen(function* () {
  const program = yield* bundleAgent
  for (const [part, scenario] of Object.entries<Scenario>(scenarios)) {
    if (!chosen.includes(part)) continue
    // Late enough for the first turn to have begun, and early enough for a faster second restart.
    const share = yield* Random.withSeed(Random.nextBetween(0.2, 0.6), `${seed} ${part}`)
    for (const hasAgents of scenario.upgradesFrom === undefined ? [false, true] : [false])
      yield* tryCoterie(program, scenario, hasAgents, share).pipe(orReport(part))
    yield* tryScript(program, scenario).pipe(orReport(part))
  }
  if (rows.length > 0) console.log(`${restartTable(rows)}\n`)
  if (chosen.includes("handovers")) {
    const engines = ["redis", "redis8", "valkey"] as const
    const reports = yield* Effect.forEach(engines, (engine) => tryHandOvers(program, engine, handOvers), {
      concurrency: 3
    })
    console.log(`${handOverTable(reports.flat())}\n`)
    broken.push(...reports.flat().flatMap(brokenBy))
  }
  console.log([...broken, `seed ${seed}: ${broken.length} demands broken`].join("\n"))
  if (broken.length > 0) process.exitCode = 1
})

await untilSignal(Effect.scoped(trial))
