/** Processes that share shards among them, watched while some of them go. */
import type { ChildProcess } from "node:child_process"
import { once } from "node:events"

import { pollUntil } from "@coterie/tools-engines"
import { killChild, node, startChild } from "@coterie/tools-trials/harness/children"

import type { OwnedShards } from "./settings.ts"

/** How a process goes. */
export type Departure = "SIGTERM" | "SIGKILL"

interface Member {
  readonly process: ChildProcess
  owned: ReadonlySet<number>
  coordinates: boolean
  loadedAt?: number
}

/** Longest time for a cluster to settle, and for shards to be taken over. */
const patienceMillis = 90_000

/** No shard has moved for so long when a cluster is at rest. After an earlier crash, its shards would be suspects. */
const restMillis = 12_000

/** A cluster of processes by name. */
export class ShardProcesses {
  readonly #members = new Map<string, Member>()
  readonly #shards: number
  #changedAt = 0
  #starts = 0
  readonly #command: (name: string) => ReadonlyArray<string>
  readonly #onLine: (name: string, line: string) => void

  /**
   * `command` gives the script and its settings for a process of this name. `onLine` gets the lines that are not about
   * owned shards.
   */
  constructor(
    shards: number,
    command: (name: string) => ReadonlyArray<string>,
    onLine: (name: string, line: string) => void = () => {}
  ) {
    this.#shards = shards
    this.#command = command
    this.#onLine = onLine
  }

  /** The ids of the processes. */
  get pids(): ReadonlyArray<number> {
    return [...this.#members.values()].flatMap(({ process: child }) => child.pid ?? [])
  }

  /** How often a process has begun to serve a shard. */
  get starts(): number {
    return this.#starts
  }

  /** Starts a process. */
  start(name: string): void {
    const onLine = (line: string): void => {
      if (line === "loaded") member.loadedAt = performance.now()
      if (!line.startsWith('{"owned"')) return this.#onLine(name, line)
      const { coordinates = false, owned } = JSON.parse(line) as OwnedShards
      this.#starts += owned.filter((shard) => !member.owned.has(shard)).length
      member.owned = new Set(owned)
      this.#changedAt = performance.now()
      member.coordinates = coordinates
    }
    const child = startChild([...node, ...this.#command(name)], { stdio: ["ignore", "pipe", "ignore"], onLine })
    const member: Member = { process: child, owned: new Set(), coordinates: false }
    this.#members.set(name, member)
  }

  /** Waits until every shard has one owner, every process at least this part of its share, and nothing moves any more. */
  async settled(part = 0.5): Promise<void> {
    const share = Math.floor((part * this.#shards) / this.#members.size)
    await this.#until(() => {
      const counts = [...this.#members.values()].map(({ owned }) => owned.size)
      const total = counts.reduce((sum, count) => sum + count, 0)
      const isAtRest = performance.now() - this.#changedAt >= restMillis
      return isAtRest && total === this.#shards && counts.every((count) => count >= share)
    }, 20)
  }

  /** A process that coordinates the others, or one that does not. */
  find(coordinates: boolean): string {
    const found = [...this.#members].find(([, member]) => member.coordinates === coordinates)
    if (found === undefined) throw new Error(coordinates ? "nobody coordinates" : "everybody coordinates")
    return found[0]
  }

  /** Makes a process go, and measures in ms until the last of its shards runs elsewhere. */
  async departure(name: string, signal: Departure): Promise<number> {
    const gone = this.#members.get(name)
    if (gone === undefined) throw new Error(`no process ${name}`)
    const shards = [...gone.owned]
    this.#members.delete(name)
    const start = performance.now()
    gone.process.kill(signal)
    const others = [...this.#members.values()]
    await this.#until(() => shards.every((shard) => others.some(({ owned }) => owned.has(shard))), 1)
    return performance.now() - start
  }

  /** Kills a process and starts it again. Measures in ms from when it has loaded until all its earlier shards run. */
  async restart(name: string): Promise<number> {
    const shards = [...(this.#members.get(name)?.owned ?? [])]
    await this.stop(name, "SIGKILL")
    this.start(name)
    const all = [...this.#members.values()]
    const loadedAt = () => this.#members.get(name)?.loadedAt
    await this.#until(
      () => loadedAt() !== undefined && shards.every((shard) => all.some(({ owned }) => owned.has(shard))),
      1
    )
    return performance.now() - (loadedAt() ?? 0)
  }

  /** Makes a process go, and waits until it has ended. After 30 s it is killed, as Kubernetes would do. */
  async stop(name: string, signal: Departure): Promise<void> {
    const child = this.#members.get(name)?.process
    if (child === undefined) throw new Error(`no process ${name}`)
    const deadline = setTimeout(() => child.kill("SIGKILL"), 30_000)
    if (child.kill(signal)) await once(child, "exit")
    clearTimeout(deadline)
    this.#members.delete(name)
  }

  /** Ends all processes. */
  async close(): Promise<void> {
    await Promise.all([...this.#members.values()].map(({ process }) => killChild(process)))
  }

  #until(isTrue: () => boolean, intervalMillis: number): Promise<void> {
    return pollUntil(async () => (isTrue() ? undefined : "shards without their owners"), {
      timeoutMillis: patienceMillis,
      intervalMillis
    })
  }
}
