/**
 * Holds back the moves that depend on a drop.
 *
 * A plan counts its drops as done, but a drop may hang or fail. Suppose that n1 is at its limit, and the plan drops
 * shard 7 there and moves shard 9 in. If both started together and the drop failed, n1 would be over its limit. But if
 * all moves waited for all drops, one hung drop would stop a drain elsewhere.
 *
 * So a move starts only if it is safe however the drops end. It waits if its own shard is dropping a copy, if it brings
 * a copy to a node where its tenant may be losing one, or if a node would exceed a limit while the dropped copies are
 * still there.
 */
import { makeLayout } from "../../planner/core/model/layout.ts"
import { copiesOf } from "../../planner/core/model/pending.ts"
import type { ClusterSnapshot, PendingMove } from "../../planner/core/model/snapshot.ts"

/**
 * Returns whether a move must wait for the shards in `dropping`. It counts the moves that it has let through as
 * started.
 */
export const waitsForDrops = (
  snapshot: ClusterSnapshot,
  dropping: ReadonlySet<number>,
  catchingUp: ReadonlyArray<number> = []
): ((move: PendingMove) => boolean) => {
  if (dropping.size === 0) return () => false
  const { nodes, shards, tenants = [] } = snapshot
  const holdersOf = (listed: ReadonlyArray<number>) =>
    new Set(listed.flatMap((shard) => Array.from(copiesOf(shards, shards.replicas, shard), (node) => nodes[node]?.id)))
  /** By shard: the nodes on which its tenant may be about to lose a copy. */
  const contested = new Map<number, ReadonlySet<string | undefined>>()
  for (const tenant of tenants) {
    const holders = holdersOf(tenant.shards.filter((shard) => dropping.has(shard)))
    if (holders.size > 0) for (const shard of tenant.shards) contested.set(shard, holders)
  }
  const reserve = nodes.some(({ limit }) => limit !== undefined)
    ? makeReserve(withUnknownLoads(snapshot, catchingUp), dropping, holdersOf([...dropping]))
    : () => true
  const needsSeat = ({ shard, to }: PendingMove): boolean =>
    contested.get(shard)?.has(to) === true && !holdersOf([shard]).has(to)
  return (move) => dropping.has(move.shard) || needsSeat(move) || !reserve(move)
}

/** Above any limit, but still a load that can be read and added up. */
const unknownLoad = 1e100

/** A load that is catching up says nothing about the room that its shard takes. */
const withUnknownLoads = (snapshot: ClusterSnapshot, unknown: ReadonlyArray<number>): ClusterSnapshot => {
  if (unknown.length === 0) return snapshot
  const { dimensions, shards } = snapshot
  const load = shards.load.slice()
  const followerLoad = (shards.followerLoad ?? shards.load).slice()
  for (const column of [load, followerLoad])
    for (const shard of unknown) column.fill(unknownLoad, shard * dimensions.length, (shard + 1) * dimensions.length)
  return { ...snapshot, shards: { ...shards, followerLoad, load } }
}

/**
 * Returns a function that reserves a move's room on the `uncertain` nodes, if they have it whichever copies stay and
 * lead.
 */
const makeReserve = (
  snapshot: ClusterSnapshot,
  dropping: ReadonlySet<number>,
  uncertain: ReadonlySet<string | undefined>
) => {
  const { nodes, pending = [], shards } = snapshot
  const { dimensions, follow, lead, load: peak } = makeLayout({ ...snapshot, pending: [] })
  const indexes = new Map<string | undefined, number>(nodes.map(({ id }, index) => [id, index]))
  /** The most that a step of the shard can add to each of these nodes, in each dimension. */
  const gainsOf = (shard: number, affected: ReadonlyArray<number>) =>
    affected
      .filter((node) => node >= 0 && uncertain.has(nodes[node]?.id))
      .flatMap((node) => {
        const copy = copiesOf(shards, shards.replicas, shard).indexOf(node)
        return (nodes[node]?.limit ?? []).map((limit, d) => {
          const leading = lead[shard * dimensions + d] ?? 0
          const following = follow[shard * dimensions + d] ?? 0
          const carried = copy < 0 ? 0 : copy === 0 ? leading : following
          return { at: node * dimensions + d, limit, gain: Math.max(leading, following) - carried }
        })
      })
  const gainsBy = ({ from, shard, to }: PendingMove) => {
    const target = indexes.get(to) ?? -1
    // After a handover the source follows, which may cost more than leading.
    const isHandover = copiesOf(shards, shards.replicas, shard).includes(target)
    return gainsOf(shard, isHandover ? [indexes.get(from) ?? -1, target] : [target])
  }
  const add = (gains: ReturnType<typeof gainsOf>): void => {
    for (const { at, gain } of gains) peak[at] = (peak[at] ?? 0) + gain
  }
  for (const shard of dropping) add(gainsOf(shard, [...copiesOf(shards, shards.replicas, shard)]))
  for (const move of pending) add(gainsBy(move))
  return (move: PendingMove): boolean => {
    const gains = gainsBy(move)
    const fits = gains.every(({ at, gain, limit }) => (peak[at] ?? 0) + gain <= limit)
    if (fits) add(gains)
    return fits
  }
}
