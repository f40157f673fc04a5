/** The failovers between two readings, whoever caused them. */
import type { SeenFailover } from "../../../../engines/EnginePrimaries.ts"
import type { ShardRoles } from "./shardRoles.ts"

/** A new primary counts only if it was a replica before. A primary that got its slots by a migration does not. */
export const findFailovers = (
  before: ReadonlyArray<ShardRoles>,
  now: ReadonlyArray<ShardRoles>
): ReadonlyArray<SeenFailover> => {
  const formerShards = new Map(before.flatMap((shard) => shard.replicas.map(({ id }) => [id, shard] as const)))
  const primaries = new Set(now.map(({ primary }) => primary.id))
  return now.flatMap((shard) => {
    const former = formerShards.get(shard.primary.id)
    // A server that returns claims its old slots for a moment, in its old epoch.
    if (former === undefined || primaries.has(former.primary.id) || shard.epoch <= former.epoch) return []
    const to = shard.primary.name
    // Slots may have moved since another agent saw the failover, which changes the shard's name and its epoch.
    const isSameAs: SeenFailover["isSameAs"] = ({ term = shard.epoch, ...other }) =>
      other.to === to && former.epoch < term && term <= shard.epoch
    return [
      {
        group: shard.name,
        from: former.primary.name,
        to,
        term: shard.epoch,
        fromTerm: former.epoch,
        isSameAs
      }
    ]
  })
}
