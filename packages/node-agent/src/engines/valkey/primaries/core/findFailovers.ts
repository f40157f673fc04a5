/** The failovers between two readings, whoever caused them. */
import type { ShardRoles } from "./shardRoles.ts"

/** A shard as it is now, and its primary before. */
export interface SeenFailover {
  readonly shard: ShardRoles
  readonly from: string
  readonly fromEpoch: number
}

/** A primary counts only if it was a replica before, and so not one that got its slots by a move. */
export const findFailovers = (
  before: ReadonlyArray<ShardRoles>,
  now: ReadonlyArray<ShardRoles>
): ReadonlyArray<SeenFailover> => {
  const formerShards = new Map(
    before.flatMap((shard) => shard.replicas.map(({ id }) => [id, shard] as const))
  )
  const primaries = new Set(now.map(({ primary }) => primary.id))
  return now.flatMap((shard) => {
    const former = formerShards.get(shard.primary.id)
    // A server that returns claims its old slots for a moment, in its old epoch.
    return former === undefined || primaries.has(former.primary.id) || shard.epoch <= former.epoch
      ? []
      : [{ shard, from: former.primary.name, fromEpoch: former.epoch }]
  })
}
