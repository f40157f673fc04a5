/**
 * What each slot costs, from two readings of the servers' counters. The counters grow for ever and begin again at 0
 * after a migration, a failover, a restart and `CONFIG RESETSTAT`: a slot to which any of this happened has no load
 * until the next reading.
 */
import { fieldsOf, listOf, readInfo } from "./replies.ts"
import { slotCount } from "./slots.ts"

/**
 * The kinds of load of a slot: time that its commands ran, bytes in and out, both per second; how many keys it has, and
 * their memory in bytes.
 */
export const loadDimensions = ["cpu", "bytes", "keys", "memory"] as const

/** The counters of one slot. */
export interface SlotCounters {
  /** Microseconds in which commands ran. */
  readonly cpu: number
  /** Bytes in and out. */
  readonly bytes: number
  readonly keys: number
  /** Bytes that its keys take. Only Redis counts them; see `estimateMemory`. */
  readonly memory?: number
}

/** The counters of all slots at one moment. */
export interface Reading {
  /** On any clock that does not go back. */
  readonly atMillis: number
  /** By slot; undefined where nobody answered for it. */
  readonly slots: ReadonlyArray<ReadingSlot | undefined>
  /** Addresses of servers that count keys only, because load by slot is switched off. */
  readonly keysOnly: ReadonlyArray<string>
}

/** A slot in a reading. */
export interface ReadingSlot extends SlotCounters {
  /** The node that counted. */
  readonly node: string
}

/** Counters by slot. */
export type Counters = ReadonlyMap<number, SlotCounters>

/** Reads `CLUSTER SLOT-STATS`; cpu and bytes are 0 while the server counts keys only. */
export const readSlotStats = (reply: unknown): Counters => {
  const counters = new Map<number, SlotCounters>()
  for (const entry of listOf(reply)) {
    const [slot, metrics] = listOf(entry)
    const fields = fieldsOf(metrics)
    const count = (name: string): number => Number(fields.get(name) ?? 0)
    counters.set(Number(slot), {
      cpu: count("cpu-usec"),
      bytes: count("network-bytes-in") + count("network-bytes-out"),
      keys: count("key-count"),
      ...(fields.has("memory-bytes") ? { memory: count("memory-bytes") } : {})
    })
  }
  return counters
}

/** Whether a reply of `CLUSTER SLOT-STATS` has more than keys: the rest is off until it is switched on. */
export const hasLoads = (reply: unknown): boolean =>
  listOf(reply).every((entry) => fieldsOf(listOf(entry)[1]).has("cpu-usec"))

/**
 * The counters of a server that has none by slot, from its whole `INFO`: its load, spread evenly over its slots. That
 * finds a node with too much to do, but no hot slot.
 */
export const spreadNodeStats = (info: string, slots: ReadonlyArray<number>): Counters => {
  const count = (name: string): number => Number(readInfo(info, name) ?? 0)
  const keys = Number(/^db0:keys=(\d+)/m.exec(info)?.[1] ?? 0)
  const share = {
    cpu: (1e6 * (count("used_cpu_sys") + count("used_cpu_user"))) / slots.length,
    bytes: (count("total_net_input_bytes") + count("total_net_output_bytes")) / slots.length,
    keys: keys / slots.length
  }
  return new Map(slots.map((slot) => [slot, share]))
}

/** The loads of all slots, row by row in the order of `loadDimensions`, or the slots that have none yet. */
export type SlotLoads =
  | { readonly _tag: "Known"; readonly load: Float64Array }
  | { readonly _tag: "Unknown"; readonly slots: ReadonlyArray<number> }

/** Compares two readings. */
export const loadsBetween = (before: Reading, after: Reading): SlotLoads => {
  const seconds = (after.atMillis - before.atMillis) / 1000
  const load = new Float64Array(slotCount * loadDimensions.length)
  const unknown: Array<number> = []
  for (let slot = 0; slot < slotCount; slot++) {
    const old = before.slots[slot]
    const now = after.slots[slot]
    if (old === undefined || now === undefined || !isContinued(old, now)) unknown.push(slot)
    else {
      const rates = [(now.cpu - old.cpu) / seconds, (now.bytes - old.bytes) / seconds]
      load.set([...rates, now.keys, now.memory ?? 0], slot * loadDimensions.length)
    }
  }
  return unknown.length === 0 ? { _tag: "Known", load } : { _tag: "Unknown", slots: unknown }
}

const isContinued = (old: ReadingSlot, now: ReadingSlot): boolean =>
  now.node === old.node && now.cpu >= old.cpu && now.bytes >= old.bytes

/**
 * What the busiest node must carry before a kind of load counts: 0.2 ms of commands and 10 kB per second, 10,000 keys,
 * and 10 MB.
 */
const loadMin = [200, 10_000, 10_000, 10e6]

/**
 * The loads without the kinds of which no node has much: a cluster at rest is balanced, whoever serves the last client.
 * Memory always counts where it is scarce.
 */
export const withoutNegligibleLoads = (
  load: Float64Array,
  owners: ReadonlyArray<string | undefined>,
  isMemoryScarce = false
): Float64Array => {
  const width = loadDimensions.length
  const sums = loadDimensions.map(() => new Map<string | undefined, number>())
  for (const [index, amount] of load.entries()) {
    const sum = sums[index % width]
    const owner = owners[Math.floor(index / width)]
    sum?.set(owner, (sum.get(owner) ?? 0) + amount)
  }
  const counts = sums.map(
    (sum, dimension) =>
      Math.max(...sum.values()) >= (loadMin[dimension] ?? 0) ||
      (isMemoryScarce && loadDimensions[dimension] === "memory")
  )
  return load.map((amount, index) => (counts[index % width] === true ? amount : 0))
}

export const keysIn = (load: Float64Array): Float64Array =>
  load.filter((_, index) => index % loadDimensions.length === loadDimensions.indexOf("keys"))

/** The slots with more keys than `keysMax`. */
export const slotsAbove = (load: Float64Array, keysMax: number): ReadonlyArray<number> =>
  [...keysIn(load).entries()].filter(([, keys]) => keys > keysMax).map(([slot]) => slot)
