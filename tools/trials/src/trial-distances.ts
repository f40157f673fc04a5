/**
 * `npm run trial:distances`, as root: two nodes that are 150 ms away join three near ones, which run seven etcd groups. The distant nodes must take
 * replicas, and every group must keep two near voters and fast writes. `--program` names the platform example of another checkout.
 */
import { execFile } from "node:child_process"
import { randomBytes } from "node:crypto"
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"
import { parseArgs, promisify } from "node:util"

import { EngineProcess, pollUntil } from "@coterie/tools-engines"
import { startWan, type Wan } from "@coterie/tools-wan"
import { Effect } from "effect"

import { engines } from "./replicas/engines.ts"

const { program } = parseArgs({
  options: { program: { type: "string", default: "examples/platform.ts" } }
}).values
const [near, far] = [
  [0, 1, 2],
  [3, 4]
]
const groups = Array.from({ length: 7 }, (_, index) => `t${index + 1}`)
const medianMillisMax = 75
const directory = mkdtempSync(join(tmpdir(), "coterie-distances-"))
const key = randomBytes(32).toString("base64")
const idOf = (node: number): string => `n${node + 1}`
const isNear = (id: string | undefined): boolean => near.some((node) => idOf(node) === id)

/** What the trial reads of `GET /v1/replicas`. */
interface Report {
  readonly groups: ReadonlyArray<{
    readonly group: string
    readonly state: string
    readonly replicas: ReadonlyArray<{ readonly node?: string; readonly role: string; readonly url?: string }>
  }>
  readonly moves: ReadonlyArray<object>
  readonly planned: ReadonlyArray<object>
}

/** Writes the first voters as the example records them. They start with their agents. */
const installGroups = (wan: Wan): void => {
  for (const [index, group] of groups.entries()) {
    const voters = near.map((node) => {
      const [{ address }, port] = [wan.node(node), 7484 + 2 * index]
      return {
        group,
        name: idOf(node),
        url: `http://${address}:${port}`,
        peerAddress: `${address}:${port + 1}`
      }
    })
    for (const voter of voters) {
      const command = engines.etcd.bootstrap(voter, voters, []).split(/\s+/)
      appendFileSync(join(directory, voter.name, "ports"), `${group}@${voter.name}\n`)
      writeFileSync(
        join(directory, voter.name, `${group}@${voter.name}.replica`),
        JSON.stringify({ ...voter, command })
      )
    }
  }
  writeFileSync(
    join(directory, "tenants.json"),
    JSON.stringify(groups.map((group) => ({ group, replicas: 3 })))
  )
}

/** The agent and its replicas end with the WAN. */
const startAgent = (wan: Wan, node: number): void => {
  const [id, { address, execPrefix }] = [idOf(node), wan.node(node)]
  const peers = near.map((voter) => ({ id: idOf(voter), address: `${wan.node(voter).address}:7481` }))
  const config = {
    cluster: "trial",
    node: { id, stateFolder: id },
    api: { ops: `${address}:7480`, allowPlaintext: true },
    peer: { listen: `${address}:7481` },
    membership: { mode: "swim", keys: [key], peers },
    backend: { kind: "etcd" },
    replicas: { mode: "act", interval: "2s", movesPerNode: 4 },
    locality: { mode: "act", interval: "2s", persistence: "2s", settle: "2s", cooldown: "5s" }
  }
  const file = join(directory, `${id}.json`)
  writeFileSync(file, JSON.stringify(config), { mode: 0o600 })
  const agent = [
    process.execPath,
    "--conditions=@coterie/source",
    resolve(program),
    "agent",
    "--config",
    file
  ]
  new EngineProcess({
    id,
    command: [...execPrefix, ...agent],
    directory,
    logPath: join(directory, `${id}.log`)
  }).start()
}

/** Requests come from the first near node. */
const curl = async (wan: Wan, ...words: ReadonlyArray<string>): Promise<string> => {
  const [command, ...prefix] = wan.node(0).execPrefix
  return (
    await promisify(execFile)(command, [...prefix, "curl", "-sf", "--noproxy", "*", "-m", "10", ...words])
  ).stdout
}

const restWith = async (wan: Wan, nodes: number): Promise<Report> => {
  let report: Report = { groups: [], moves: [], planned: [] }
  const look = async () => {
    report = JSON.parse(await curl(wan, `http://${wan.node(0).address}:7480/v1/replicas`)) as Report
    const used = new Set(report.groups.flatMap(({ replicas }) => replicas.map(({ node }) => node)))
    const isDone =
      report.moves.length + report.planned.length === 0 && report.groups.every(({ state }) => state === "ok")
    return isDone && used.size === nodes ? undefined : JSON.stringify(report)
  }
  await pollUntil(look, { timeoutMillis: 180_000, intervalMillis: 1000 })
  return report
}

const measure = async (wan: Wan, { group, replicas }: Report["groups"][number]) => {
  const nearOnes = replicas.filter(({ node }) => isNear(node))
  const puts = Array.from({ length: 15 }, () => `${nearOnes[0]?.url}/v3/kv/put`)
  const output = await curl(wan, "-d", '{"key":"aw=="}', "-w", "<%{http_code} %{time_total}>", ...puts)
  const times = Array.from(output.matchAll(/<(\d+) ([\d.]+)>/g), ([, code, seconds]) =>
    code === "200" ? 1000 * Number(seconds) : Infinity
  )
  const medianMillis = times.toSorted((one, other) => one - other)[7] ?? Infinity
  const line = `${group} on ${replicas.map(({ node }) => node).join(" ")}: ${nearOnes.length} near voters, median write ${medianMillis.toFixed(1)} ms`
  return { line, isFast: nearOnes.length >= 2 && medianMillis < medianMillisMax }
}

const run = async (wan: Wan): Promise<boolean> => {
  for (const node of [...near, ...far]) mkdirSync(join(directory, idOf(node)))
  installGroups(wan)
  for (const node of near) startAgent(wan, node)
  await restWith(wan, near.length)
  for (const node of far) startAgent(wan, node)
  let results: Array<Awaited<ReturnType<typeof measure>>> = []
  await restWith(wan, near.length + far.length)
  // `locality` needs some seconds to bring back a leadership that a move has handed over.
  const look = async () => {
    const next = []
    for (const group of (await restWith(wan, near.length + far.length)).groups)
      next.push(await measure(wan, group))
    results = next
    return results.every(({ isFast }) => isFast) ? undefined : "a group is slow"
  }
  const isFast = await pollUntil(look, { timeoutMillis: 45_000 }).then(
    () => true,
    () => false
  )
  console.log([...results.map(({ line }) => line), isFast ? "ok" : "FAILED: a group is slow"].join("\n"))
  return isFast
}

const rttMillis = [...near, ...far].map((from, _, all) =>
  all.map((to) => (far.includes(from) || far.includes(to) ? 150 : 1))
)
console.log(`the logs are in ${directory} until the trial has passed`)
const hasPassed = await Effect.runPromise(
  Effect.scoped(
    Effect.flatMap(startWan({ nodes: rttMillis.length, rttMillis }), (wan) => Effect.promise(() => run(wan)))
  )
)
if (hasPassed) rmSync(directory, { recursive: true })
process.exit(hasPassed ? 0 : 1)
