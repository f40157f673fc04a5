/** What a drain leads to in a Valkey Cluster, in sentences for the operator. */
import { listed } from "../../core/listed.ts"
import { type Client, makePrimary } from "./serverCommands.ts"
import { serversNamed } from "./serverNames.ts"
import { drainingShards, type Drains, shardsDrainedBy } from "./shardDrains.ts"
import { type PlacedServer, primaryIn, type Server, type Shard, type Topology } from "./topology.ts"

/** The notes about a drain of the name, whether it is only considered, under way or finished. */
export const drainNotes = (
  topology: Topology,
  drains: Drains,
  { client, name }: { readonly client: Client; readonly name: string }
): ReadonlyArray<string> => {
  const emptied = shardsDrainedBy(topology, drains, name).filter(({ slots }) => slots > 0)
  const named = serversNamed(topology, name)
  if (emptied.length === 0) return named.flatMap((placed) => replicaNotes(placed, name, client))
  const remaining = remainingShards(topology, drains, emptied)
  return [
    ...emptied.flatMap((shard) => primaryNotes(shard, name, named)),
    primariesLeft(remaining.filter(({ slots }) => slots > 0).length, remaining.length),
    `a replica gets no slots, even after coterie undrain ${name}; that command prints how to make it a primary again`
  ]
}

/** The shards that can take the slots when these are emptied too. */
export const remainingShards = (
  topology: Topology,
  drains: Drains,
  emptied: ReadonlyArray<Shard>
): ReadonlyArray<Shard> => {
  const draining = drainingShards(topology, drains)
  return topology.shards.filter(
    (shard) => primaryIn(shard) !== undefined && !draining.has(shard.id) && !emptied.includes(shard)
  )
}

const primaryNotes = (shard: Shard, name: string, named: ReadonlyArray<PlacedServer>) => {
  const primary = primaryIn(shard)
  if (primary === undefined) return []
  const replicas = (shard.servers ?? []).filter((server) => server !== primary).map(({ address }) => address)
  const [become, load] = replicas.length === 0 ? ["becomes a replica", "loads"] : ["become replicas", "load"]
  const isNamed = named.some(({ server }) => server === primary)
  return [
    ...(isNamed
      ? []
      : [`${primary.address} has taken over the shard of ${name}, so the drain goes on there`]),
    `without slots, ${listed([primary.address, ...replicas])} ${become} of the primary that took the last slot and ${load} a full copy of it (unless cluster-allow-replica-migration is no)`
  ]
}

/** Fail-overs are voted on by the primaries that have slots. */
const primariesLeft = (withSlots: number, all: number): string => {
  const left = all === 1 ? "1 primary remains" : `${all} primaries remain`
  if (all < 3) return `${left}; with fewer than 3, no replica takes over by itself when a primary fails`
  return withSlots === all ? left : `${left}, of which ${all - withSlots} had no slots so far`
}

const replicaNotes = ({ server, shard }: PlacedServer, name: string, client: Client) => {
  const primary = primaryIn(shard)
  if (primary === undefined || primary === server) return []
  return [
    `${nameWithAddress(name, server)} is a replica of ${primary.address} and has no slots of its own; coterie drain ${primary.address} empties that shard`,
    `to make ${server.address} an empty primary that can get slots: ${makePrimary(client, server, primary)}`
  ]
}

const nameWithAddress = (name: string, { address }: Server): string =>
  name === address ? name : `${name} (${address})`
