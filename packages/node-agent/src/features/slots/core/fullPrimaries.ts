/** Primaries that a plan leaves without room. */
import type { Plan } from "@coterie/rebalancer/internal/core/plan"
import type { ClusterSnapshot } from "@coterie/rebalancer/internal/core/snapshot"

/**
 * One sentence if primaries stay above their limit of memory with every move done; otherwise none. It ends with
 * `remedy`.
 */
export const explainFullPrimaries = (
  snapshot: ClusterSnapshot,
  { moves }: Plan,
  remedy: string
): ReadonlyArray<string> => {
  const { dimensions, nodes, shards } = snapshot
  const column = dimensions.indexOf("memory")
  const targets = new Map(moves.map(({ shard, to }) => [shard, to]))
  const memory = new Map<string | undefined, number>()
  for (const [slot, node] of shards.replicas.entries()) {
    const owner = targets.get(slot) ?? nodes[node]?.id
    memory.set(owner, (memory.get(owner) ?? 0) + (shards.load[slot * dimensions.length + column] ?? 0))
  }
  const full = nodes
    .filter(({ condition }) => condition === "active")
    .filter(({ id, limit }) => (memory.get(id) ?? 0) >= (limit?.[column] ?? Infinity))
    .map(({ id }) => id)
  return full.length === 0
    ? []
    : [`no slot may move to ${full.toSorted().join(" or ")}, whose memory is full up to the reserve: ${remedy}`]
}
