/**
 * `npm run trial:restart [-- rqlite|etcd|nats|valkey|redis ...]`: restarts all nodes of each engine under a writer, with Coterie and with the usual
 * script. Prints a Markdown table. Fails when Coterie loses an acknowledged write, or restarts a node out of turn.
 */
import { version } from "@coterie/tools-engines"
import { Effect } from "effect"

import { handOvers, type RoundReport, withCoterie, withScript } from "./restartTrial/rounds.ts"
import { type Engine, engines, startSite } from "./restartTrial/Site.ts"
import { markdownTable } from "./trial/table.ts"
import { bundleAgent } from "./valkey/chaos/bundleAgent.ts"

const tryEngine = Effect.fnUntraced(function* (program: string, engine: Engine) {
  const site = yield* startSite(program, engine)
  const rounds = {
    "hand-overs alone": yield* handOvers(site),
    "`coterie restart`": yield* withCoterie(site),
    "the usual script": yield* withScript(site)
  }
  console.error(`${engine}: ${JSON.stringify(rounds)}`)
  return {
    lost: rounds["`coterie restart`"].lost,
    rows: Object.entries(rounds).map(([how, report]) =>
      [`${engine} ${version(engine)}`, how].concat(cellsOf(report))
    )
  }
}, Effect.scoped)

const cellsOf = ({ acknowledged, failed, longestShardGapMillis, lost, seconds }: RoundReport) =>
  [`${Math.round(seconds)} s`, acknowledged, lost, failed, `${longestShardGapMillis} ms`].map(String)

const trial = Effect.fnUntraced(function* (chosen: ReadonlyArray<Engine>) {
  const program = yield* bundleAgent
  const results = yield* Effect.forEach(chosen, (engine) => tryEngine(program, engine))
  const header = ["engine", "round", "duration", "acknowledged writes", "lost", "failed", "longest gap"]
  console.log(
    markdownTable(
      header,
      results.flatMap(({ rows }) => rows)
    )
  )
  const lost = results.reduce((sum, result) => sum + result.lost, 0)
  console.log(`\n${chosen.length} engines, ${lost} acknowledged writes lost with Coterie`)
  if (lost > 0) process.exitCode = 1
}, Effect.scoped)

const asked = process.argv.slice(2)
const chosen = engines.filter((engine) => asked.length === 0 || asked.includes(engine))
if (asked.length > chosen.length) {
  console.error(`usage: npm run trial:restart -- [${engines.join("|")} ...]`)
  process.exitCode = 2
} else await Effect.runPromise(trial(chosen))
