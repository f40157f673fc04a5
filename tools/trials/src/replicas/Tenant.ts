/** One group from the outside: a client that writes to it, and a record of its members and their data. */
import { setTimeout as pause } from "node:timers/promises"

import type { Replica } from "@coterie/rebalancer"
import { pollUntil } from "@coterie/tools-engines"

import type { Timeline } from "../valkey/chaos/Timeline.ts"
import type { GroupHistory, MembersReading } from "./core/brokenPromises.ts"
import type { Engine } from "./engines.ts"

const writeEveryMs = 200
const readEveryMs = 1000

/** It writes and reads until `finish`. */
export class Tenant {
  readonly group: string
  /** When each write was acknowledged. */
  readonly acknowledgedMs: Array<number> = []
  readonly #engine: Engine
  readonly #timeline: Timeline
  readonly #acknowledged: Array<number> = []
  readonly #readings: Array<MembersReading> = []
  /** Every replica that the group has ever had, by name. */
  readonly #replicas = new Map<string, Replica>()
  readonly #withData = new Set<string>()
  readonly #deletions: Array<GroupHistory["deletions"][number]> = []
  readonly #stop = new AbortController()

  constructor(group: string, engine: Engine, timeline: Timeline) {
    this.group = group
    this.#engine = engine
    this.#timeline = timeline
    void this.#keepWriting()
    void this.#keepReading()
  }

  /** The latest confirmed reading. */
  get members(): MembersReading | undefined {
    return this.#readings.at(-1)
  }

  /** How many replicas it has ever had. */
  get replicaCount(): number {
    return this.#replicas.size
  }

  /** Takes note of what is on the nodes' disks now. */
  observe(replicas: ReadonlyArray<Replica>, hasData: (replica: Replica) => boolean): void {
    for (const replica of replicas) {
      if (!this.#replicas.has(replica.name)) this.#note(`${replica.name} is prepared`)
      this.#replicas.set(replica.name, replica)
    }
    for (const [name, replica] of this.#replicas) {
      if (hasData(replica)) this.#withData.add(name)
      else if (this.#withData.delete(name)) {
        this.#deletions.push({ name, atMs: this.#timeline.now() })
        this.#note(`the data of ${name} is deleted`)
      }
    }
  }

  /** Stops, and looks for every acknowledged write. If the group cannot be read, they all count as lost. */
  async finish(): Promise<GroupHistory> {
    this.#stop.abort()
    const [expected, acknowledgedMs] = [
      [...this.#acknowledged],
      [...this.acknowledgedMs, this.#timeline.now()]
    ]
    let found = new Set<number>()
    const read = async () =>
      void (found = new Set(await Promise.any(this.#voterUrls().map(this.#engine.read))))
    await pollUntil(read, { timeoutMillis: 20_000 }).catch(() => undefined)
    const lost = expected.filter((value) => !found.has(value)).length
    return { group: this.group, acknowledgedMs, lost, readings: this.#readings, deletions: this.#deletions }
  }

  #note(text: string): void {
    this.#timeline.note(`  ${this.group}: ${text}`)
  }

  #voterUrls(): ReadonlyArray<string> {
    return this.members?.voters.flatMap((name) => this.#replicas.get(name)?.url ?? []) ?? []
  }

  /** The voters take turns. A write that hangs at one of them holds no other back, so a pause is the group's and not a client's timeout. */
  async #keepWriting(): Promise<void> {
    const busy = new Set<string>()
    for (let value = 0; !this.#stop.signal.aborted; value++, await pause(writeEveryMs)) {
      const urls = this.#voterUrls().filter((url) => !busy.has(url))
      const url = urls[value % urls.length]
      if (url === undefined) continue
      busy.add(url)
      void this.#engine
        .write(url, value)
        .then(
          () => (this.#acknowledged.push(value), this.acknowledgedMs.push(this.#timeline.now())),
          () => undefined
        )
        .finally(() => busy.delete(url))
    }
  }

  /** Asks one replica for as long as it can confirm the list, and then all of them. */
  async #keepReading(): Promise<void> {
    const readAt = async (url: string) => ({ url, members: await this.#engine.members(url) })
    for (let source: string | undefined; !this.#stop.signal.aborted; await pause(readEveryMs)) {
      const askedMs = this.#timeline.now()
      const urls = source === undefined ? Array.from(this.#replicas.values(), ({ url }) => url) : [source]
      const answer = await Promise.any(urls.map(readAt)).catch(() => undefined)
      source = answer?.url
      if (answer === undefined) continue
      const text = describe(answer.members)
      if (this.members === undefined || text !== describe(this.members)) this.#note(text)
      this.#readings.push({ askedMs, ...answer.members })
    }
  }
}

const describe = ({ learners, voters }: Omit<MembersReading, "askedMs">): string =>
  `voters ${voters.toSorted().join(" ")}${learners.length === 0 ? "" : `, learners ${learners.join(" ")}`}`
