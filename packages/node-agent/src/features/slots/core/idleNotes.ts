/** Why a plan gives a new primary nothing, although that primary waits for nothing. */
import type { ClusterSnapshot } from "@coterie/rebalancer"

/** Plans share load, not slots, so a cluster at rest has nothing to share. */
export const idleNotes = ({ nodes, shards }: Pick<ClusterSnapshot, "nodes" | "shards">): ReadonlyArray<string> => {
  if (shards.load.some((amount) => amount > 0)) return []
  const owners = new Set(shards.replicas)
  return nodes
    .filter(({ condition }, index) => condition === "active" && !owners.has(index))
    .map(
      ({ id }) =>
        `${id} stays empty while the cluster has too little data and traffic to share; it gets slots once a primary has 10,000 keys, 10 MB or steady traffic`
    )
}
