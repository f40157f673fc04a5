/** One cluster of the contract, with its directory and its history. */
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { nodes } from "./clusters.ts"

export const shards = 4

/** What beats on an entrance: its task, its job and its shards. */
export const subjectsOf = ({ lacks }) => [
  ...["task", "job"].filter((subject) => lacks[subject] === undefined),
  ...(lacks.shards === undefined ? Array.from({ length: shards }, (_, shard) => `shard ${shard}`) : [])
]

/** Runs `use` on a new cluster of the entrance. A failure shows the end of the nodes' logs. */
export const withSession = async (entrance, use) => {
  const folder = mkdtempSync(join(tmpdir(), "coterie-"))
  const events = []
  const logs = []
  /** The latest beat of each subject. */
  const latest = new Map()
  const record = (event) => {
    if (event.log !== undefined) return void logs.push(`${event.node}: ${event.log}`)
    events.push(event)
    if (event.beat !== undefined) latest.set(event.beat, event)
  }
  const cluster = await entrance.open(record)
  const running = new Set()
  const all = entrance.lacks.others === undefined ? nodes : nodes.slice(0, 1)

  const start = async (self, { kind, ...own } = {}, through = entrance) => {
    const spec = { folder, lease: 4000, hasTask: true, ...through.spec, ...own, kind: { shards, ...kind } }
    await cluster.start(self, spec)
    running.add(self)
  }
  const end = (how) => (self) => (running.delete(self), cluster[how](self))
  const session = {
    ...cluster,
    nodes: all,
    start,
    stop: end("stop"),
    crash: end("crash"),
    kill: end("kill"),
    startAll: (own, through) => Promise.all(all.map((self) => start(self, own, through))),
    stopAll: () => Promise.all([...running].map(end("stop"))),
    /** Waits until each subject has beaten again, in a process that is running. */
    untilAllRun: (subjects) => {
      const since = process.hrtime.bigint()
      const runs = ({ at, node } = {}) => at > since && running.has(node)
      return cluster.until(() => subjects.every((subject) => runs(latest.get(subject))))
    },
    holderOf: (subject) => latest.get(subject).node,
    mark: (mark) => record({ at: process.hrtime.bigint(), mark }),
    history: () => events.toSorted((one, other) => (one.at < other.at ? -1 : 1)),
    events
  }
  try {
    return await use(session)
  } catch (error) {
    throw new Error(`${String(error)}\n${logs.slice(-40).join("")}`, { cause: error })
  } finally {
    await cluster.close()
    rmSync(folder, { recursive: true, force: true })
  }
}
