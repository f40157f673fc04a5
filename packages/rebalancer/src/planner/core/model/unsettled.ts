/**
 * Finds the shards whose final placement is unknown. They are moving, or they drop their leader, and then any other
 * copy may take over. Their moves wait for a later plan, and their nodes keep room for either outcome.
 */
import type { Layout } from "./layout.ts"
import { copiesOf, handsOver } from "./pending.ts"
import type { ShardDrop } from "./plan.ts"
import type { ClusterSnapshot } from "./snapshot.ts"

interface RunningMove extends Readonly<Record<"from" | "shard" | "to", number>> {
  readonly isHandOver: boolean
  /** With a surplus copy, a leader's handover looks like its move after the new copy has appeared. */
  readonly mayBeHandOver: boolean
}

export interface Unsettled {
  readonly shards: ReadonlySet<number>
  /** The pending moves, with nodes by index; -1 for none. */
  readonly running: ReadonlyArray<RunningMove>
  /** N: 1 for a node that is dead or removed. It sends no data, so its moves do not wait for each other. */
  readonly gone: Uint8Array
  /** N x D: the limits, less the room that is kept. Undefined without limits. */
  readonly limits: Float64Array | undefined
}

/** `layout` shows the pending moves and the drops as done, and nothing else. */
export const findUnsettled = (
  snapshot: ClusterSnapshot,
  layout: Layout,
  drops: ReadonlyArray<ShardDrop> = []
): Unsettled => {
  const { nodes, pending = [], shards } = snapshot
  const leaderless = drops
    .filter(({ node, shard }) => nodes[shards.replicas[shard * shards.copies]!]?.id === node)
    .map(({ shard }) => shard)
  const { limits } = layout.rules
  const indexes = new Map<string | undefined, number>(nodes.map(({ id }, index) => [id, index]))
  return {
    running: pending.map(({ shard, ...ends }) => {
      const from = indexes.get(ends.from) ?? -1
      const to = indexes.get(ends.to) ?? -1
      const copies = copiesOf(shards, shards.replicas, shard)
      const isHandOver = handsOver(shards, shard, [from, to])
      return { shard, from, to, isHandOver, mayBeHandOver: to >= 0 && copies[0] === from && copies.includes(to) }
    }),
    gone: Uint8Array.from(nodes, ({ condition }) => Number(condition === "dead" || condition === "removed")),
    shards: new Set([...pending.map(({ shard }) => shard), ...leaderless]),
    limits: limits && withRoomKept(limits.slice(), snapshot, layout, leaderless)
  }
}

const withRoomKept = (
  limits: Float64Array,
  { nodes, pending = [], shards }: ClusterSnapshot,
  { dimensions, follow, lead, start }: Layout,
  leaderless: ReadonlyArray<number>
): Float64Array => {
  /** The node may carry `loads` of the shard, of which the layout may count a part already. */
  const keepRoom = (shard: number, node: number, loads: Float64Array): void => {
    const copy = copiesOf(shards, start, shard).indexOf(node)
    for (let d = 0; d < dimensions; d++) {
      const counted = copy < 0 ? 0 : (copy === 0 ? lead : follow)[shard * dimensions + d]!
      limits[node * dimensions + d]! -= Math.max(0, loads[shard * dimensions + d]! - counted)
    }
  }
  const indexes = new Map(nodes.map(({ id }, index) => [id, index]))
  for (const { shard, to } of pending) {
    for (const [copy, node] of copiesOf(shards, shards.replicas, shard).entries())
      if (node >= 0) keepRoom(shard, node, copy === 0 ? lead : follow)
    // The layout has no place for a copy that is added to a full row.
    const target = indexes.get(to)
    if (target !== undefined && !copiesOf(shards, start, shard).includes(target)) keepRoom(shard, target, follow)
  }
  for (const shard of leaderless) {
    for (const [copy, node] of copiesOf(shards, start, shard).entries())
      if (node >= 0) keepRoom(shard, node, copy === 0 ? follow : lead)
  }
  return limits
}
