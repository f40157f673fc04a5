/**
 * What a host measures of its shards: their calls, the time that their handlers compute, and the key that causes most
 * of both.
 */
import type { HostUsage, HotKey, ShardUsage } from "../../core/messages.ts"

/** The recent calls of one shard. Older calls count for less. */
interface Tally {
  calls: number
  computeMillis: number
  /**
   * Boyer and Moore's majority vote, by cost: the candidate, its lead over all other keys, and its cost since it became
   * the candidate.
   */
  key: string
  lead: number
  keyCost: number
}

/** The meter of one host. Changed in place. */
export interface UsageMeter {
  readonly tallies: Map<number, Tally>
  /** The part of the time that the process was busy, averaged likewise. */
  cpu: number
}

export const emptyMeter = (): UsageMeter => ({ tallies: new Map(), cpu: 0 })

/** The time constant of the averages. */
const memoryMillis = 5000

/** About what a call costs beside its handler, in ms. */
const callMillis = 0.02

/** Counts a call whose handler has ended. */
export const countCall = ({ tallies }: UsageMeter, shard: number, key: string, computeMillis: number): void => {
  let tally = tallies.get(shard)
  if (tally === undefined) {
    tally = { calls: 0, computeMillis: 0, key, lead: 0, keyCost: 0 }
    tallies.set(shard, tally)
  }
  const cost = callMillis + computeMillis
  tally.calls += 1
  tally.computeMillis += computeMillis
  if (key === tally.key) {
    tally.lead += cost
    tally.keyCost += cost
  } else if (tally.lead >= cost) tally.lead -= cost
  else {
    tally.key = key
    tally.lead = cost - tally.lead
    tally.keyCost = cost
  }
}

/** The loads of a host's shards, each with one amount per dimension. */
export interface Measured {
  readonly dimensions: ReadonlyArray<string>
  readonly shards: ReadonlyArray<ShardUsage>
}

/**
 * Ends an interval in which the process was busy for the part `cpu` of the time. Returns calls per second and processor
 * cores by shard.
 */
export const readMeter = (
  meter: UsageMeter,
  {
    cpu,
    elapsedMillis,
    owns
  }: { readonly cpu: number; readonly elapsedMillis: number; readonly owns: (shard: number) => boolean }
): Measured => {
  const kept = Math.exp(-elapsedMillis / memoryMillis)
  const perMilli = (1 - kept) / elapsedMillis
  meter.cpu = kept * meter.cpu + (1 - kept) * cpu
  const shards: Array<ShardUsage> = []
  for (const [shard, tally] of meter.tallies) {
    if (!owns(shard) || tally.calls < 0.01) {
      meter.tallies.delete(shard)
      continue
    }
    shards.push({
      shard,
      amounts: [tally.calls * perMilli * 1000, tally.computeMillis * perMilli],
      ...hotKeyOf(tally)
    })
    for (const field of ["calls", "computeMillis", "lead", "keyCost"] as const) tally[field] *= kept
  }
  return { dimensions: ["calls", "cpu"], shards }
}

/** The streams and connections that one shard has open. */
export interface OpenChannels {
  readonly shard: number
  readonly streams: number
  readonly connections: number
}

/** Adds streams and connections to what `readMeter` gave, if there are any. */
export const withChannels = (calls: Measured, channels: ReadonlyArray<OpenChannels>): Measured => {
  if (channels.length === 0) return calls
  const shards = new Map(calls.shards.map((usage) => [usage.shard, { ...usage, amounts: [...usage.amounts, 0, 0] }]))
  for (const { connections, shard, streams } of channels) {
    const usage = shards.get(shard)
    const [perSecond = 0, cpu = 0] = usage?.amounts ?? []
    shards.set(shard, { ...usage, shard, amounts: [perSecond, cpu, streams, connections] })
  }
  return { dimensions: [...calls.dimensions, "streams", "connections"], shards: [...shards.values()] }
}

const hotKeyOf = ({ calls, computeMillis, key, keyCost }: Tally): { readonly hotKey?: HotKey } => {
  const share = Math.min(1, keyCost / (calls * callMillis + computeMillis))
  return share > 0.5 ? { hotKey: { key: key.slice(0, 100), share } } : {}
}

/** How busy a process is whose event loop runs for this part of the time. */
export const levelAt = (cpu: number, backpressureCpu: number): HostUsage["level"] =>
  cpu >= Math.min(0.5, backpressureCpu) ? "busy" : cpu >= 0.1 ? "working" : "idle"

/** A report names so many shards, and the hot keys of the first few: it must fit into a renewal. */
const shardsMax = 32
const hotKeysMax = 8

/** The sums and the busiest shards, for the coordinator. */
export const summarize = ({ dimensions, shards }: Measured): Pick<HostUsage, "dimensions" | "totals" | "shards"> => {
  const totals = dimensions.map((_, index) => shards.reduce((sum, { amounts }) => sum + (amounts[index] ?? 0), 0))
  const weigh = ({ amounts }: ShardUsage) =>
    amounts.reduce((sum, amount, index) => sum + (amount === 0 ? 0 : amount / (totals[index] ?? amount)), 0)
  const busiest = shards
    .filter((shard) => weigh(shard) > 0)
    .toSorted((one, other) => weigh(other) - weigh(one))
    .slice(0, shardsMax)
    .map((usage, rank) => (rank < hotKeysMax ? usage : { shard: usage.shard, amounts: usage.amounts }))
  return { dimensions, totals, shards: busiest }
}
