/**
 * `npm run trial:replace [-- rqlite|etcd|nats|valkey ...]`: replaces every member of each engine through real agents, then makes the classic mistakes.
 * Prints two Markdown tables. Fails when an acknowledged write is lost, a replacement does not end, or Coterie lets a mistake pass.
 */
import { type ChangingEngine, startChangingCluster, version } from "@coterie/tools-engines"
import { Effect } from "effect"

import { makeAgents } from "./replace/Agents.ts"
import { mistakes } from "./replace/mistakes.ts"
import { backendAt, replaceAll } from "./replace/replaceAll.ts"
import { replacePrimaries } from "./replace/replacePrimaries.ts"
import { markdownTable } from "./trial/table.ts"
import { bundleAgent } from "./valkey/chaos/bundleAgent.ts"

type Engine = ChangingEngine | "valkey"

const all: ReadonlyArray<Engine> = ["rqlite", "etcd", "nats", "valkey"]

const tryEngine = Effect.fnUntraced(function* (program: string, engine: Engine) {
  console.error(`${engine}: replacing three members`)
  const name = `${engine} ${version(engine)}`
  if (engine === "valkey") return { name, ...(yield* replacePrimaries(program)), made: [] }
  const cluster = yield* startChangingCluster(engine)
  const agents = yield* makeAgents(program, cluster.directory)
  const backends = new Map([...cluster.nodes].map(([id, { url }]) => [id, backendAt(cluster, url)]))
  yield* Effect.promise(() => agents.start(backends))
  const report = yield* Effect.scoped(replaceAll(cluster, agents))
  console.error(`${engine}: ${JSON.stringify(report)}; now the mistakes`)
  return { name, ...report, made: yield* Effect.promise(() => mistakes[engine](cluster, agents)) }
}, Effect.scoped)

const trial = Effect.fnUntraced(function* (engines: ReadonlyArray<Engine>) {
  const program = yield* bundleAgent
  const results = yield* Effect.forEach(engines, (engine) => tryEngine(program, engine))
  const writes = results.map(
    ({ name, replacements: { acknowledged, failed, longestGapMillis, lost }, seconds, transfers }) =>
      [
        name,
        `${Math.round(seconds)} s`,
        acknowledged,
        lost,
        failed,
        `${longestGapMillis} ms`,
        `${transfers.longestGapMillis} ms`
      ].map(String)
  )
  const header = [
    "engine",
    "three replacements",
    "acknowledged writes",
    "lost",
    "failed",
    "longest gap",
    "longest gap in plain transfers"
  ]
  console.log(`${markdownTable(header, writes)}\n`)
  const rows = results.flatMap(({ made, name }) =>
    made.map(({ coterie, engine, mistake }) => [name, mistake, engine, coterie])
  )
  console.log(markdownTable(["engine", "mistake", "the engine's own command", "Coterie"], rows))
  if (results.some(({ replacements, transfers }) => replacements.lost + transfers.lost > 0))
    process.exitCode = 1
}, Effect.scoped)

const asked = process.argv.slice(2)
const engines = all.filter((engine) => asked.length === 0 || asked.includes(engine))
if (asked.length > engines.length) {
  console.error(`usage: npm run trial:replace -- [${all.join("|")} ...]`)
  process.exitCode = 2
} else await Effect.runPromise(trial(engines))
