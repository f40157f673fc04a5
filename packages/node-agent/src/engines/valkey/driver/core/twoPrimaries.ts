/**
 * After `CLUSTER RESET SOFT`, Redis lists a former replica as a second primary of its old shard, and may show that
 * server's slots: none.
 */
import type { ClusterNode } from "../ClusterSurvey.ts"
import type { Shard } from "./replies.ts"

/** Whether `CLUSTER SHARDS` leaves open which server leads the shard. */
export const hasTwoPrimaries = ({ nodes }: Shard): boolean =>
  nodes.filter(({ isOnline, role }) => role === "primary" && isOnline).length > 1

/**
 * The shard with the slots that `CLUSTER NODES` shows, and their owner as its first node. Unchanged unless exactly one
 * node owns slots.
 */
export const withOwnerFirst = (shard: Shard, listed: ReadonlyArray<ClusterNode>): Shard => {
  const [owner, ...others] = listed.filter(
    ({ id, slots }) => slots.length > 0 && shard.nodes.some((node) => node.id === id)
  )
  if (owner === undefined || others.length > 0) return shard
  const nodes = shard.nodes.toSorted((a, b) => Number(b.id === owner.id) - Number(a.id === owner.id))
  return { ...shard, slots: owner.slots, nodes }
}
