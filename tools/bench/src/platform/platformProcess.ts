/** The process of one run, inside its namespaces. Its argument is a `PlatformJob` as JSON. It writes `phases.json` into the job's folder. */
import { execFileSync } from "node:child_process"
import { chmodSync, mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { pollUntil, type PollTimeout } from "@coterie/tools-engines"
import { ask, engines } from "@coterie/tools-trials/replicas/engines"
import { Node } from "@coterie/tools-trials/replicas/Node"

import type { PlatformJob } from "./platformBenchmark.ts"
import type { NodeCost, Phase } from "./PlatformRun.ts"
import { readNode } from "./readNode.ts"

const { engine, folder, groups, joins, patienceSeconds, program, restSeconds } = JSON.parse(
  process.argv[2] ?? ""
) as PlatformJob
const site = { engine, program, data: join(folder, "data"), logs: folder, hasDefaultSettings: true }
const nodes = new Map<string, Node>()
const phases: Array<Phase> = []

const nodeOf = (id: string): Node => nodes.get(id) ?? (nodes.set(id, new Node(id, site)).get(id) as Node)

/** Spreads the groups evenly over four nodes. They run from the first boot on. */
const installGroups = (): void => {
  const wanted = Array.from({ length: groups }, (_, index) => ({ group: `t${index + 1}`, replicas: 3 }))
  for (const [index, { group }] of wanted.entries()) {
    const names = [0, 1, 2].map((place) => `n${((index + place) % 4) + 1}`)
    const voters = names.map((name) => nodeOf(name).disk.reserve(group, name))
    for (const voter of voters)
      nodeOf(voter.name).disk.install(voter, engines[engine].bootstrap(voter, voters, []).split(/\s+/))
  }
  writeFileSync(join(site.data, "tenants.json"), JSON.stringify(wanted))
}

const readNodes = () => Promise.all([...nodes.values()].filter(({ isOn }) => isOn).map(readNode))

/** Saves the phase at once, so that a later failure does not lose it. Says whether the phase has ended in time. */
const measure = async (name: Phase["name"], run: () => Promise<string | undefined>): Promise<boolean> => {
  const before = await readNodes()
  const startMillis = performance.now()
  const unfinished = await run()
  const seconds = (performance.now() - startMillis) / 1000
  const after = await readNodes()
  const costs = after.map(({ term: _term, ...now }, index) => costSince(before[index], now))
  phases.push({ name, seconds, nodes: costs, term: Math.max(...after.map(({ term }) => term)), unfinished })
  writeFileSync(join(folder, "phases.json"), JSON.stringify(phases))
  return unfinished === undefined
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
  readonly groups: ReadonlyArray<{ readonly state: string }>
  readonly moves: ReadonlyArray<object>
  readonly planned: ReadonlyArray<object>
}

/** Looks at the disks first, because a request would add to the agents' cost. */
const unrest = async (): Promise<string | undefined> => {
  const counts = [...nodes.values()].map(({ disk }) => disk.replicas.length)
  if (counts.includes(0) || counts.reduce((sum, count) => sum + count) !== 3 * groups)
    return `the nodes have ${counts.join(", ")} replicas`
  const { groups: all, moves, planned } = await ask<Report>(`${nodeOf("n1").url}/v1/replicas`)
  const ok = all.filter(({ state }) => state === "ok").length
  const open = moves.length + planned.length
  return ok === groups && open === 0 ? undefined : `${ok} groups are ok, and ${open} moves are open`
}

/** Boots the nodes that are off, and waits until the platform is at rest. Otherwise it says what is missing. */
const boot = async (): Promise<string | undefined> => {
  await Promise.all([...nodes.values()].filter(({ isOn }) => !isOn).map((node) => node.start()))
  return pollUntil(unrest, { timeoutMillis: 1000 * patienceSeconds, intervalMillis: 1000 }).then(
    () => undefined,
    ({ reason }: PollTimeout) => reason
  )
}

try {
  // Each node runs as a user of its own.
  chmodSync(folder, 0o755)
  // Unlike tmpfs, ramfs takes no memory for the 128 MB that each etcd preallocates.
  mkdirSync(site.data)
  execFileSync("mount", ["-t", "ramfs", "ramfs", site.data])
  installGroups()
  if (await measure("start", boot)) {
    // For its first five minutes an agent measures its links more often, and V8 still compiles.
    await measure("warm-up", () => pause(1000 * Math.min(300, 2.5 * restSeconds), undefined))
    await measure("rest", () => pause(1000 * restSeconds, undefined))
    if (joins) {
      nodeOf("n5")
      await measure("join", boot)
    }
  }
} catch (error) {
  console.error(String(error))
}
// The kernel ends every other process of the namespace with this one.
process.exit()
