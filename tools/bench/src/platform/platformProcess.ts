/**
 * The process of one run, inside its namespaces. Its argument is a `PlatformJob` as JSON. It writes `history.json` into
 * the job's folder.
 */
import { execFileSync } from "node:child_process"
import fs from "node:fs"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { type PollTimeout, pollUntil } from "@coterie/tools-engines"
import { addressOf, Machine, startNetwork } from "@coterie/tools-trials/replicas/builtIn/Machine"

import type { PlatformJob } from "./platformBenchmark.ts"
import type { NodeCost, Phase } from "./PlatformRun.ts"
import { askAgent, readNode, replicasOn } from "./readNode.ts"

const { engine, folder, groups, joins, patienceSeconds, program, restSeconds } = JSON.parse(
  process.argv[2] ?? ""
) as PlatformJob
const founders = ["n1", "n2", "n3", "n4"]
const files = join(folder, "files")
const machines: Array<Machine> = []
const phases: Array<Phase> = []

const writeFiles = (line: string) => execFileSync(program, line.split(" "), { cwd: files })

/** All machines share the processors, which etcd's usual heartbeats would fill. */
const onSharedProcessors = (config: string): string =>
  config
    .replace(/^replicas:.*/m, "$&\n  backpressureCpu: 100%")
    .replace(/^( +- )"--auto-compaction.*/m, "$&\n$1--heartbeat-interval=1000\n$1--election-timeout=5000")

const boot = async (id: string): Promise<Machine> => {
  const machine = new Machine(id, folder, [program], {})
  // Its image takes no memory for the 128 MB that each etcd preallocates.
  machine.addSystemDisk(16_000)
  fs.cpSync(files, machine.etc, { recursive: true })
  const config = fs.readFileSync(join(files, `coterie-${id}.yaml`), "utf8")
  fs.writeFileSync(join(machine.etc, "coterie.yaml"), onSharedProcessors(config))
  machines.push(machine)
  await machine.start(() => askAgent(machine, "/readyz"), false)
  return machine
}

/** Runs a command on the first machine, and times it. */
const time = async (line: string) => {
  const startMillis = performance.now()
  const { code, output } = (await machines[0]?.coterie(line, 1000 * patienceSeconds)) ?? {}
  // With the long election timeout, a group may find its leader after the command has given up.
  if (code !== 0 && output?.includes("has no leader") !== true) throw new Error(`coterie ${line}: ${output}`)
  return { seconds: (performance.now() - startMillis) / 1000, hasGivenUp: code !== 0 }
}

const readNodes = () => Promise.all(machines.map(readNode))

/** Saves the phase at once, so that a later failure does not lose it. */
const measure = async (name: Phase["name"], run: () => Promise<Pick<Phase, "command" | "unfinished">>) => {
  const before = await readNodes()
  const startMillis = performance.now()
  const outcome = await run()
  const seconds = (performance.now() - startMillis) / 1000
  const after = await readNodes()
  const costs = after.map(({ term: _term, ...now }, index) => costSince(before[index], now))
  phases.push({ name, seconds, nodes: costs, term: Math.max(...after.map(({ term }) => term)), ...outcome })
  fs.writeFileSync(join(folder, "history.json"), JSON.stringify(phases))
  if (outcome.unfinished !== undefined) process.exit()
}

const costSince = (before: NodeCost | undefined, now: NodeCost): NodeCost => ({
  ...now,
  agentCpuMillis: now.agentCpuMillis - (before?.agentCpuMillis ?? 0),
  engineCpuMillis: now.engineCpuMillis - (before?.engineCpuMillis ?? 0),
  requests: Object.fromEntries(
    Object.entries(now.requests).map(([path, count]) => [path, count - (before?.requests[path] ?? 0)])
  )
})

/** What the benchmark reads of `GET /v1/replicas`. */
interface Report {
  readonly nodes: ReadonlyArray<{ readonly state: string }>
  readonly groups: ReadonlyArray<{ readonly state: string }>
  readonly moves: ReadonlyArray<object>
  readonly planned: ReadonlyArray<object>
}

/** Looks at the processes first, because a request would add to the agents' cost. */
const unrest = async (wanted: number): Promise<string | undefined> => {
  const counts = machines.map((machine) => replicasOn(machine).length)
  if ((wanted > 1 && counts.includes(0)) || counts.reduce((sum, count) => sum + count) !== 3 * wanted)
    return `the nodes have ${counts.join(", ")} replicas`
  const [first] = machines
  if (first === undefined) return "no machine runs"
  const { groups: all, moves, nodes, planned } = JSON.parse(await askAgent(first, "/v1/replicas")) as Report
  if (nodes.filter(({ state }) => state === "up").length < machines.length) return "a node is not up"
  const ok = all.filter(({ state }) => state === "ok").length
  const open = moves.length + planned.length
  return ok === wanted && open === 0 ? undefined : `${ok} groups are ok, and ${open} moves are open`
}

const untilAtRest = (wanted: number) =>
  pollUntil(() => unrest(wanted), { timeoutMillis: 1000 * patienceSeconds, intervalMillis: 2000 }).then(
    () => ({}),
    ({ reason }: PollTimeout) => ({ unfinished: reason })
  )

/** Runs the commands, so many at a time, and returns the median duration. */
const timeAll = async (lines: ReadonlyArray<string>, atOnce: number) => {
  const queue = lines.values()
  const times = [] as Array<number>
  let givenUp = 0
  const work = async () => {
    for (const line of queue) {
      const { hasGivenUp, seconds } = await time(line)
      times.push(seconds)
      if (hasGivenUp) givenUp += 1
    }
  }
  await Promise.all(Array.from({ length: atOnce }, work))
  return { seconds: times.toSorted((one, other) => one - other)[times.length >> 1] ?? 0, givenUp }
}

try {
  startNetwork()
  for (const path of [files, join(folder, "disks")]) fs.mkdirSync(path)
  execFileSync("mount", ["-t", "tmpfs", "tmpfs", join(folder, "disks")])
  writeFiles(`init --platform ${engine} --plaintext ${founders.map((id) => `--node ${id}=${addressOf(id)}`).join(" ")}`)
  await Promise.all(founders.map(boot))
  await untilAtRest(0)
  await measure("start", async () => {
    const lines = Array.from({ length: groups }, (_, index) => `group create t${index + 1}`)
    return {
      command: { name: "group create", ...(await timeAll(lines, 4)) },
      ...(await untilAtRest(groups))
    }
  })
  // For its first five minutes an agent measures its links more often, and V8 still compiles.
  await measure("warm-up", () => pause(1000 * Math.min(300, 2.5 * restSeconds), {}))
  await measure("rest", () => pause(1000 * restSeconds, {}))
  await measure("status", async () => ({
    command: { name: "status", ...(await timeAll(["status", "status", "status"], 1)) }
  }))
  if (joins) {
    writeFiles(`join n5 --like coterie-n1.yaml --host ${addressOf("n5")}`)
    await measure("join", () => boot("n5").then(() => untilAtRest(groups)))
  }
} catch (error) {
  console.error(String(error))
}
// The kernel ends every other process of the namespace with this one.
process.exit()
