/** The load of a kind, from the reports of its hosts. */
import type { HostUsage, HotKey } from "../../core/messages.ts"
import type { KindState, KindHost } from "./kindState.ts"

/** The load of all hosts that report one. */
export interface KindUsage {
  /** The kinds of load; none while no host reports any. */
  readonly dimensions: ReadonlyArray<string>
  /** Amounts of a host or of one of its shards, in the order of these dimensions. */
  readonly amountsOf: (usage: HostUsage, amounts: ReadonlyArray<number>) => ReadonlyArray<number>
  /** Which part of the whole load they are, from 0 to 1: the mean over the kinds of load that occur. */
  readonly shareOf: (usage: HostUsage, amounts: ReadonlyArray<number>) => number
}

/** Fewer streams or connections than this are no load. Else a single one would weigh as much as all calls. */
const channelsMin = 100

export const usageOf = ({ hosts }: KindState): KindUsage => {
  const totals = new Map<string, number>()
  for (const { report } of hosts.values())
    for (const [index, dimension] of report?.usage?.dimensions.entries() ?? [])
      totals.set(dimension, (totals.get(dimension) ?? 0) + (report?.usage?.totals[index] ?? 0))
  const dimensions = [...totals.keys()]
  const isFewChannels = (dimension: string, total: number) =>
    totals.has("calls") && (dimension === "streams" || dimension === "connections") && total < channelsMin
  const carried = [...totals].filter(([dimension, total]) => total > 0 && !isFewChannels(dimension, total))
  return {
    dimensions,
    amountsOf: (usage, amounts) => dimensions.map((dimension) => amountOf(usage, amounts, dimension)),
    shareOf: (usage, amounts) =>
      carried.reduce((sum, [dimension, total]) => sum + amountOf(usage, amounts, dimension) / total / carried.length, 0)
  }
}

const amountOf = ({ dimensions }: HostUsage, amounts: ReadonlyArray<number>, dimension: string): number =>
  amounts[dimensions.indexOf(dimension)] ?? 0

/** A shard is hot when it has this many times the load of the average shard. */
const hotAbove = 1.5

/** A hot shard, and its part of the whole load. */
export interface HotShard {
  readonly shard: number
  readonly share: number
  readonly hotKey: HotKey | undefined
}

/** The hot shards that a host still owns, the hottest first. */
export const hotShardsOf = (
  kind: KindState,
  { shareOf }: KindUsage,
  { report, slot }: KindHost
): ReadonlyArray<HotShard> => {
  const usage = report?.usage
  if (usage === undefined) return []
  return usage.shards
    .map(({ amounts, hotKey, shard }) => ({ shard, hotKey, share: shareOf(usage, amounts) }))
    .filter(({ shard, share }) => kind.owners[shard] === slot && share > hotAbove / kind.settings.shards)
    .toSorted((one, other) => other.share - one.share)
}
