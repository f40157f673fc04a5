/**
 * Which shards of a Valkey Cluster a drain empties.
 *
 * A drain names a node but empties a shard, so it records the shard's servers and goes on at whichever of them is the
 * primary. A server leaves the record when it follows another primary. Otherwise a later failover to it would empty the
 * shard that took the slots.
 */
import { primaryIn, serversIn, type Shard, type Topology } from "../../../engines/valkey/health/core/topology.ts"
import { serversNamed } from "./serverNames.ts"

/** The drains among the operators' decisions. */
export interface Drains {
  readonly drained: ReadonlyArray<string>
  readonly drainedServers?: ReadonlyArray<{ readonly node: string; readonly servers: ReadonlyArray<string> }>
}

/** The servers that a drain covers; undefined when the node is not drained, or the drain has no record yet. */
export const recordedServers = (drains: Drains, name: string): ReadonlyArray<string> | undefined =>
  drains.drained.includes(name) ? drains.drainedServers?.find(({ node }) => node === name)?.servers : undefined

/**
 * The drained names that mean the same server as this name: its agent, its address, or an address that it had when it
 * was drained.
 */
export const drainedNames = (topology: Topology, drains: Drains, name: string): ReadonlyArray<string> => {
  const idsOf = (named: string) => serversNamed(topology, named).map(({ server }) => server.id)
  const own = idsOf(name)
  return drains.drained.filter((drained) => {
    const ids = idsOf(drained)
    return (ids.length > 0 ? ids : (recordedServers(drains, drained) ?? [])).some((id) => own.includes(id))
  })
}

/** The shards that a drain of the name empties, or would empty. */
export const shardsDrainedBy = (topology: Topology, drains: Drains, name: string): ReadonlyArray<Shard> => {
  const own = shardsLedAt(topology, name)
  const recorded = recordedServers(drains, name)
  if (recorded === undefined) return own
  return topology.shards.filter((shard) => isLedByOneOf(shard, recorded) || (own.includes(shard) && shard.slots === 0))
}

/** The shards that a drained replica has taken over. No operator asked to empty them, so their slots stay. */
export const shardsTakenOver = (topology: Topology, drains: Drains, name: string): ReadonlyArray<Shard> => {
  const drained = drainingShards(topology, drains)
  return drains.drained.includes(name) ? shardsLedAt(topology, name).filter(({ id }) => !drained.has(id)) : []
}

/** The ids of all shards that are being emptied. */
export const drainingShards = (topology: Topology, drains: Drains): ReadonlySet<string> =>
  new Set(drains.drained.flatMap((name) => shardsDrainedBy(topology, drains, name).map(({ id }) => id)))

/** The shards that an order to drain the name empties, also when the order is repeated. */
export const shardsToDrain = (topology: Topology, drains: Drains, name: string): ReadonlyArray<Shard> => [
  ...new Set([...shardsDrainedBy(topology, drains, name), ...shardsLedAt(topology, name)])
]

/** The servers that such an order records; undefined when the name leads to no server. */
export const serversToDrain = (topology: Topology, drains: Drains, name: string): ReadonlyArray<string> | undefined =>
  serversNamed(topology, name).length === 0
    ? undefined
    : serversIn(shardsToDrain(topology, drains, name)).map(({ server }) => server.id)

/** The record of a drain as it should be now; undefined when it needs no change. */
export const updatedServers = (topology: Topology, drains: Drains, name: string): ReadonlyArray<string> | undefined => {
  const recorded = recordedServers(drains, name)
  if (recorded === undefined) return serversToDrain(topology, drains, name)
  const next = new Set(recorded)
  for (const { server, shard } of serversIn(topology.shards)) {
    if (isLedByOneOf(shard, recorded)) {
      if (server.role === "replica") next.add(server.id)
    } else if (server.role === "replica" && shard.primary !== undefined) next.delete(server.id)
  }
  return next.size === recorded.length && recorded.every((id) => next.has(id)) ? undefined : [...next]
}

const shardsLedAt = (topology: Topology, name: string): ReadonlyArray<Shard> =>
  serversNamed(topology, name).flatMap(({ server, shard }) => (primaryIn(shard) === server ? [shard] : []))

/**
 * While roles change, a shard can list two primaries. Both must be covered, so that a drain never spreads to the
 * receiver.
 */
const isLedByOneOf = (shard: Shard, ids: ReadonlyArray<string>): boolean => {
  const primary = primaryIn(shard)
  const others = (shard.servers ?? []).filter(({ isOnline, role }) => role === "primary" && isOnline)
  return primary !== undefined && [primary, ...others].every(({ id }) => ids.includes(id))
}
