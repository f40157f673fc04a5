/** Splits moves into jobs that the servers can run concurrently, and that are too small for clients to notice. */

/** A slot that should go from one shard to another. */
export interface SlotMove {
  readonly slot: number
  readonly from: string
  readonly to: string
}

/** Names the way from one shard to another. */
export const routeOf = ({ from, to }: Pick<SlotMove, "from" | "to">): string => `${from} ${to}`

/** Slots that go from one shard to another by one command. */
export interface Job {
  readonly from: string
  readonly to: string
  /** Ascending. */
  readonly slots: ReadonlyArray<number>
  readonly keys: number
  /** The memory that the slots take, as far as it is known. */
  readonly bytes: number
}

/** Why no job may start. */
export interface Hold {
  /**
   * `unsettled`: the cluster is not ready; `busy`: the target is; `unfit`: the target has no room, or could not serve
   * the slots; `backoff`: the last job failed a moment ago; `givenUp`: waiting would not help.
   */
  readonly kind: "unsettled" | "busy" | "unfit" | "backoff" | "givenUp"
  readonly reason: string
}

export interface JobLimits {
  /** Keys in each slot. */
  readonly keysOf: (slot: number) => number
  /** Keys that one job from this shard may move. */
  readonly keysMax: (from: string) => number
  /** Keys that a slot of this shard may have to be moved at all. */
  readonly slotKeysMax: (from: string) => number
  /** Memory of each slot. */
  readonly bytesOf: (slot: number) => number
  /** Memory that one job between these shards may move. */
  readonly bytesMax: (from: string, to: string) => number
  /** Why no job may begin with this move now; undefined when one may. */
  readonly holdOf: (move: SlotMove) => Hold | undefined
}

/** Slots of one job at most: the command names each range. */
const slotsMax = 1000

/**
 * The next jobs of these moves; no shard takes part in two. Valkey 9.1 lets a primary give and take at the same time,
 * but two that exchange slots then wait for each other with their writes paused, for 10 s: writes can be lost, and a
 * server can end with a failed assertion.
 *
 * A slot cannot be divided: one that is bigger than a job goes alone, which is also how a source learns that it can
 * take more.
 */
export const cutJobs = (moves: ReadonlyArray<SlotMove>, limits: JobLimits): ReadonlyArray<Job> => {
  const busy = new Set<string>()
  const jobs: Array<Job> = []
  for (const { from, to } of moves) {
    if (busy.has(from) || busy.has(to)) continue
    busy.add(from).add(to)
    const slots = moves.filter((move) => move.from === from && move.to === to).map(({ slot }) => slot)
    const ascending = slots.toSorted((left, right) => left - right)
    jobs.push(fill(from, to, ascending, limits))
  }
  return jobs
}

/** The first slots, as many as fit; at least one. */
const fill = (from: string, to: string, slots: ReadonlyArray<number>, limits: JobLimits): Job => {
  const keysMax = limits.keysMax(from)
  const bytesMax = limits.bytesMax(from, to)
  const job = { from, to, slots: new Array<number>(), keys: 0, bytes: 0 }
  for (const slot of slots.slice(0, slotsMax)) {
    const keys = job.keys + limits.keysOf(slot)
    const bytes = job.bytes + limits.bytesOf(slot)
    if (job.slots.length > 0 && (keys > keysMax || bytes > bytesMax)) break
    job.slots.push(slot)
    Object.assign(job, { keys, bytes })
  }
  return job
}
