/** Reads the servers five times a second, and keeps what the checker needs: jobs, emptied shards, the size of the slot map. */
import type { History, Job } from "./core/History.ts"
import { fillOf, type Node, type Range, type Servers } from "./Servers.ts"
import type { Timeline } from "./Timeline.ts"

/** Time between two readings. */
export const readingInterval = "200 millis"

/** What the servers have shown so far. */
export class Observer {
  readonly #servers: Servers
  readonly #timeline: Timeline
  readonly #jobs = new Map<string, Job>()
  /** When each server was last asked for its jobs, and answered. */
  readonly #askedAt = new Map<Node, number>()
  readonly #emptied: Array<History["emptied"][number]> = []
  #slotMap: ReadonlyArray<Range> = []
  #rangesMax = 0
  #fillMax = 0

  constructor(servers: Servers, timeline: Timeline) {
    this.#servers = servers
    this.#timeline = timeline
  }

  /** This observer's part of the history. */
  get observed(): Pick<History, "emptied" | "fillMax" | "jobs" | "rangesMax"> {
    return {
      jobs: [...this.#jobs.values()],
      emptied: this.#emptied,
      rangesMax: this.#rangesMax,
      fillMax: this.#fillMax
    }
  }

  /** The primaries that own slots. */
  get primaries(): ReadonlyArray<Node> {
    return [...new Set(this.#slotMap.map(({ primary }) => primary))]
  }

  /** How many slots the shard owns. */
  slotsOf(shard: number): number {
    return this.#slotMap.reduce((sum, { primary, slots }) => sum + (primary.shard === shard ? slots : 0), 0)
  }

  /** Takes one reading. Calls must not overlap. */
  async read(): Promise<void> {
    await this.#readSlotMap()
    await Promise.all(this.#servers.nodes.map((node) => this.#readJobs(node)))
    this.#fillMax = Math.max(this.#fillMax, ...(await Promise.all(this.primaries.map(fillOf))))
  }

  async #readSlotMap(): Promise<void> {
    const before = this.primaries
    this.#slotMap = await this.#servers.slotMap()
    this.#rangesMax = Math.max(this.#rangesMax, this.#slotMap.length)
    for (const { shard } of before) {
      if (this.slotsOf(shard) > 0) continue
      this.#emptied.push({ shard, at: this.#timeline.now() })
      this.#timeline.note(`shard ${shard} has no slots left`)
    }
  }

  async #readJobs(node: Node): Promise<void> {
    const askedAt = this.#timeline.now()
    const listed = await this.#servers.jobsAt(node).catch(unlessLoading)
    if (listed === undefined) return
    const began = { unlistedAt: this.#askedAt.get(node) ?? 0, listedAt: this.#timeline.now() }
    this.#askedAt.set(node, askedAt)
    for (const { name, ...job } of listed.toReversed()) {
      const known = this.#jobs.get(name)
      if (known === undefined) this.#timeline.note(`job of ${job.slots} slots from ${job.from} to ${job.to}`)
      this.#jobs.set(name, { ...began, ...known, ...job })
    }
  }
}

/** A server that becomes a replica answers few commands while it loads its primary's data. */
const unlessLoading = (cause: unknown): undefined => {
  if (cause instanceof Error && cause.message.startsWith("LOADING")) return undefined
  throw cause
}
