/** What the `backoff` of a snapshot rules out. */
import { accepts, type ClusterSnapshot } from "./snapshot.ts"

/** By node: whether it may be given shards now. */
export const takersIn = ({ backoff, nodes }: ClusterSnapshot): ReadonlyArray<boolean> =>
  nodes.map(({ condition, id }) => accepts(condition) && backoff?.nodes.includes(id) !== true)

/** The shards that take no step now. */
export const waitingShards = ({ backoff }: ClusterSnapshot): ReadonlyArray<number> =>
  backoff?.shards.flatMap(({ shard, targets }) => (targets === undefined ? [shard] : [])) ?? []

/** Returns whether a shard must stay away from a node, because of `backoff`. Undefined if there is no backoff. */
export const avoidedIn = ({ backoff }: ClusterSnapshot): ((shard: number, node: string) => boolean) | undefined => {
  if (backoff === undefined) return undefined
  const avoided = new Map(backoff.shards.map(({ shard, targets }) => [shard, targets]))
  return (shard, node) =>
    backoff.nodes.includes(node) || (avoided.has(shard) && (avoided.get(shard)?.includes(node) ?? true))
}
