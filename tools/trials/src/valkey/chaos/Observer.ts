/**
 * Reads the servers five times a second, and keeps what the checker needs: jobs, failovers, emptied shards, the size of
 * the slot map.
 */
import type { Timeline } from "../../harness/Timeline.ts"
import type { History, Job, Promotion } from "./core/History.ts"
import { fillOf, type Node, type Range, type Servers } from "./Servers.ts"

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
  readonly #promotions: Array<Promotion> = []
  /** The primary that each server was last seen to follow. */
  readonly #follows = new Map<Node, Node>()
  #mappedAt = 0
  #isMoving = false
  #slotMap: ReadonlyArray<Range> = []
  #rangesMax = 0
  #fillMax = 0

  constructor(servers: Servers, timeline: Timeline) {
    this.#servers = servers
    this.#timeline = timeline
  }

  /** This observer's part of the history. */
  get observed(): Pick<History, "emptied" | "fillMax" | "jobs" | "promotions" | "rangesMax"> {
    return {
      jobs: [...this.#jobs.values()],
      promotions: this.#promotions,
      emptied: this.#emptied,
      rangesMax: this.#rangesMax,
      fillMax: this.#fillMax
    }
  }

  /** The primaries that own slots. */
  get primaries(): ReadonlyArray<Node> {
    return [...new Set(this.#slotMap.map(({ primary }) => primary))]
  }

  /** Whether a job was running at the last reading. */
  get isMoving(): boolean {
    return this.#isMoving
  }

  /** How many slots the shard owns. */
  slotsOf(shard: number): number {
    return this.#slotMap.reduce((sum, { primary, slots }) => sum + (primary.shard === shard ? slots : 0), 0)
  }

  /** Takes one reading. Calls must not overlap. */
  async read(): Promise<void> {
    await this.#readSlotMap()
    const running = await Promise.all(this.#servers.members.map((node) => this.#readJobs(node)))
    this.#isMoving = running.includes(true)
    const fills = await Promise.all(this.primaries.map((node) => fillOf(node).catch(unlessAway(node))))
    this.#fillMax = Math.max(this.#fillMax, ...fills.map((fill) => fill ?? 0))
  }

  async #readSlotMap(): Promise<void> {
    const before = this.primaries
    const askedAt = this.#timeline.now()
    this.#slotMap = await this.#servers.slotMap()
    this.#notePromotions(before)
    this.#mappedAt = askedAt
    this.#rangesMax = Math.max(this.#rangesMax, this.#slotMap.length)
    for (const { shard } of before) {
      if (this.slotsOf(shard) > 0) continue
      this.#emptied.push({ shard, at: this.#timeline.now() })
      this.#timeline.note(`shard ${shard} has no slots left`)
    }
  }

  #notePromotions(before: ReadonlyArray<Node>): void {
    for (const node of this.primaries.filter((primary) => !before.includes(primary))) {
      node.shard = this.#follows.get(node)?.shard ?? node.shard
      const { address, shard } = node
      if (!before.some((former) => former.shard === shard)) continue
      this.#promotions.push({ shard, address, unseenAt: this.#mappedAt, seenAt: this.#timeline.now() })
      this.#timeline.note(`${address} leads shard ${shard}`)
    }
    for (const { primary, replicas } of this.#slotMap)
      for (const replica of replicas) this.#follows.set(replica, primary)
  }

  /** Returns whether one of the server's jobs is running. */
  async #readJobs(node: Node): Promise<boolean> {
    const askedAt = this.#timeline.now()
    const listed = await this.#servers.jobsAt(node).catch(unlessAway(node))
    if (listed === undefined) return false
    const began = { unlistedAt: this.#askedAt.get(node) ?? 0, listedAt: this.#timeline.now() }
    this.#askedAt.set(node, askedAt)
    for (const { isRunning, name, ...job } of listed.toReversed()) {
      const known = this.#jobs.get(name)
      if (known === undefined) this.#timeline.note(`job of ${job.slots} slots from ${job.from} to ${job.to}`)
      this.#jobs.set(name, {
        ...began,
        ...job,
        ...known,
        isCompleted: job.isCompleted,
        ...(isRunning && { runningAt: askedAt })
      })
    }
    return listed.some(({ isRunning }) => isRunning)
  }
}

/** A server may have been killed. One that becomes a replica answers few commands while it loads its primary's data. */
const unlessAway =
  (node: Node) =>
  (cause: unknown): undefined => {
    if (node.state === "down" || (cause instanceof Error && cause.message.startsWith("LOADING"))) return undefined
    throw cause
  }
