/**
 * `npm run trial:replace [-- rqlite|etcd|nats|nats-leaf|valkey ...]`: replaces every member of each engine with its
 * agent, then a dead member under its own name, and then makes the classic mistakes. Prints three Markdown tables.
 * Fails when an acknowledged write is lost, a replacement does not end or asks for an edit, the agents have two leaders
 * or none for 10 s, or Coterie lets a mistake pass.
 */
import { writeFileSync } from "node:fs"
import { join } from "node:path"

import { type ChangingEngine, startChangingCluster, version } from "@coterie/tools-engines"
import { Effect } from "effect"

import { bundleAgent } from "./harness/bundleAgent.ts"
import { orUsage } from "./harness/commandLine.ts"
import { markdownTable } from "./harness/table.ts"
import { untilSignal } from "./harness/untilSignal.ts"
import { makeAgents } from "./replace/Agents.ts"
import { hubConfiguration, startLeafCluster } from "./replace/leafCluster.ts"
import { mistakes } from "./replace/mistakes.ts"
import { replaceAll, replaceUnderItsName } from "./replace/replaceAll.ts"
import { replacePrimaries } from "./replace/replacePrimaries.ts"

type Engine = ChangingEngine | "nats-leaf" | "valkey"

const all: ReadonlyArray<Engine> = ["rqlite", "etcd", "nats", "nats-leaf", "valkey"]

const leaderlessMillisMax = 10_000

const tryEngine = Effect.fnUntraced(function* (program: string, asked: Engine) {
  console.error(`${asked}: replacing three members`)
  const hasLeaves = asked === "nats-leaf"
  const engine = hasLeaves ? "nats" : asked
  const name = `${engine} ${version(engine)}${hasLeaves ? " with a leaf cluster" : ""}`
  if (engine === "valkey") return { name, ...(yield* replacePrimaries(program)), lostByName: 0, made: [] }
  const cluster = yield* startChangingCluster(engine, hasLeaves ? { extraConfiguration: hubConfiguration } : {})
  if (hasLeaves) yield* startLeafCluster(cluster)
  const agents = yield* makeAgents(program, cluster.directory)
  writeFileSync(join(cluster.directory, "sys.password"), "sys", { mode: 0o600 })
  const login = engine === "nats" ? " --system-username sys --system-password-file sys.password" : ""
  yield* Effect.promise(() => agents.start(cluster.node("n1").url + login))
  const report = yield* Effect.scoped(replaceAll(cluster, agents))
  console.error(`${asked}: ${JSON.stringify(report)}; now a dead member under its own name`)
  const lostByName = yield* replaceUnderItsName(cluster, agents)
  const watched = yield* Effect.promise(() => agents.report())
  console.error(`${asked}: ${JSON.stringify(watched)}; now the mistakes`)
  const made = hasLeaves ? [] : yield* Effect.promise(() => mistakes[engine](cluster, agents))
  return { name, ...report, lostByName, agents: watched, made }
}, Effect.scoped)

const trial = Effect.fnUntraced(function* (engines: ReadonlyArray<Engine>) {
  const program = yield* bundleAgent
  const results = yield* Effect.forEach(engines, (engine) => tryEngine(program, engine))
  const writes = results.map(
    ({ name, replacements: { acknowledged, failed, longestGapMillis, lost }, seconds, transfers }) => [
      name,
      `${Math.round(seconds)} s`,
      acknowledged,
      lost,
      failed,
      `${longestGapMillis} ms`,
      `${transfers.longestGapMillis} ms`
    ]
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
  const ofAgents = results.map(({ agents: { chores, leaderlessMillis, twoLeaders }, name }) => [
    name,
    chores,
    twoLeaders,
    `${(leaderlessMillis / 1000).toFixed(1)} s`
  ])
  console.log(
    `${markdownTable(["engine", "edits and restarts of other agents", "two leaders", "longest time without a leader"], ofAgents)}\n`
  )
  const rows = results.flatMap(({ made, name }) => made.map((mistake) => [name].concat(mistake)))
  console.log(markdownTable(["engine", "mistake", "Coterie"], rows))
  const failed = results.filter(
    ({ agents, lostByName, replacements, transfers }) =>
      replacements.lost + transfers.lost + lostByName + agents.chores + agents.twoLeaders > 0 ||
      agents.leaderlessMillis > leaderlessMillisMax
  )
  console.log(`\n${results.length - failed.length} of ${results.length} engines passed`)
  if (failed.length > 0) process.exitCode = 1
}, Effect.scoped)

const usage = `usage: npm run trial:replace -- [${all.join("|")} ...]`

const readEngines = (): ReadonlyArray<Engine> => {
  const asked = process.argv.slice(2)
  const unknown = asked.find((name) => !all.some((engine) => engine === name))
  if (unknown !== undefined) throw new Error(`there is no engine "${unknown}"`)
  return all.filter((engine) => asked.length === 0 || asked.includes(engine))
}

await untilSignal(trial(orUsage(readEngines, usage)))
