/**
 * Spreads the new copies of empty and tiny shards by their number, because their loads say nothing yet.
 *
 * A new topic has twelve partitions of 10 MB, in a cluster with shards of 50 GB. By load, the two emptiest nodes are
 * the best homes for all twelve, and they overflow when the topic grows. So each node gets copies and leaders in
 * proportion to its capacity, and fewer if it is near a limit.
 *
 * It may take several plans to place a topic, and a snapshot does not say which shards are new. But new shards have
 * neighbouring ids, so the tiny shards around those that lack a copy count as placed already. Counting all tiny shards
 * would send the whole topic to a node that has just joined.
 */
import { firstLoadOf, fullness, type Layout, missingCopies } from "../model/layout.ts"
import { mayHold } from "../model/rules.ts"
import { type bestHome, randomBelow } from "../model/search.ts"

/** A shard is tiny if its copies have at most this part of the mean load, in every dimension. */
const tinyPart = 0.1

/** A node gets fewer copies once less than this part of a limit is free. */
const ampleRoom = 0.25

/** Whether the copy is yet to be added, and its shard is tiny. */
export const isTinyAddition = (layout: Layout, row: number): boolean => layout.home[row]! < 0 && isTiny(layout, row)

/** Whether the copy belongs to a tiny shard. */
export const isTiny = (layout: Layout, row: number): boolean => {
  const { dimensions, follow, home, lead, shareOfAll } = layout
  const first = firstLoadOf(layout, row)
  for (let d = 0; d < dimensions; d++)
    if (Math.max(lead[first + d]!, follow[first + d]!) * shareOfAll[d]! * home.length > tinyPart) return false
  return true
}

/** Chooses homes for tiny additions. */
export interface TinySpread {
  /** Like `bestHome`, but it takes the node that has the fewest tiny copies or leaders for its size. */
  readonly bestHome: (...args: Required<Parameters<typeof bestHome>>) => number
  /** Counts a copy that has got its home. */
  readonly count: (row: number) => void
}

/** Starts from the tiny copies that the layout has now. */
export const makeTinySpread = (layout: Layout): TinySpread => {
  const { copies, home, nodes } = layout
  const held = new Int32Array(nodes)
  const led = new Int32Array(nodes)
  const count = (row: number): void => {
    if (home[row]! < 0) return
    held[home[row]!]!++
    if (row % copies === 0) led[home[row]!]!++
  }
  for (const shard of neighbours(layout)) for (let copy = 0; copy < copies; copy++) count(shard * copies + copy)
  const weights = Float64Array.from(layout.capacityShare, (share, node) => share * roomFactor(layout, node))
  // Half a copy more rounds each node's number to the nearest, as in the Sainte-Laguë method.
  const byCount = (counts: Int32Array, one: number, other: number): number =>
    (counts[one]! + 0.5) * weights[other]! - (counts[other]! + 0.5) * weights[one]!
  const compare = (row: number, one: number, other: number): number =>
    (row % copies === 0 ? byCount(led, one, other) : 0) ||
    byCount(held, one, other) ||
    fullness(layout, one) - fullness(layout, other) ||
    layout.held[one]! - layout.held[other]!
  return {
    count,
    bestHome: (search, row, samples, allows = mayHold) => {
      const tries = Math.min(nodes, samples)
      let best = -1
      for (let index = 0; index < tries; index++) {
        const node = tries === nodes ? index : randomBelow(search, nodes)
        if ((best < 0 || compare(row, node, best) < 0) && allows(layout, row, node)) best = node
      }
      search.effort -= tries * layout.dimensions
      return best
    }
  }
}

/** From nearly 0 for a node at a limit, to 1 for a node with ample room. */
const roomFactor = ({ dimensions, load, rules: { limits } }: Layout, node: number): number => {
  if (limits === undefined) return 1
  let free = ampleRoom
  for (let at = node * dimensions; at < (node + 1) * dimensions; at++)
    if (limits[at]! > 0) free = Math.min(free, 1 - load[at]! / limits[at]!)
  return Math.max(0.001, free / ampleRoom)
}

/** The tiny shards near one that lacks a copy: within as many ids as it takes until the smallest node has its turn. */
const neighbours = (layout: Layout): ReadonlyArray<number> => {
  const { capacityShare, copies, home, nodes, open, shards } = layout
  const smallest = capacityShare.reduce((least, share, node) => (open[node] === 1 ? Math.min(least, share) : least), 1)
  const reach = Math.min(16 * nodes, Math.round(1 / smallest))
  const found: Array<number> = []
  for (let shard = 0, next = 0; shard < shards; shard++) {
    const lacksCopy = home[shard * copies]! < 0 || missingCopies(layout, shard) > 0
    if (!lacksCopy || !isTiny(layout, shard * copies)) continue
    for (next = Math.max(next, shard - reach); next <= shard + reach && next < shards; next++)
      if (isTiny(layout, next * copies)) found.push(next)
  }
  return found
}
