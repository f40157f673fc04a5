/** What a drain leads to in a Valkey Cluster, in sentences for the operator. */
import { listed } from "@coterie/election/rules"
import type { Decided } from "@coterie/rebalancer/internal/core/decided"

import { type Client, makePrimary } from "../../../engines/valkey/driver/core/valkeyCommands.ts"
import { primaryIn, type Server, type Shard, type Topology } from "../../../engines/valkey/health/core/topology.ts"
import { serversNamed } from "./serverNames.ts"
import { drainingShards, type Drains, shardsDrainedBy } from "./shardDrains.ts"

/** The node that the notes are about, and the client for their commands. */
interface Subject {
  readonly name: string
  readonly client: Client
  /** Ids of the replicas that could take over now. */
  readonly fitReplicas: ReadonlySet<string>
}

/** The notes about a drain, whether it is only considered, under way or finished. */
export const drainNotes = (topology: Topology, drains: Drains, about: Subject): ReadonlyArray<string> => {
  const { name } = about
  const isDrained = drains.drained.includes(name)
  const emptied = shardsDrainedBy(topology, drains, name).filter(({ slots }) => slots > 0)
  if (emptied.length === 0)
    return replicasNamed(topology, name).map(
      ({ primary, subject }) =>
        `${subject} is a replica of ${primary.address} and has no slots of its own` +
        (isDrained ? "" : `; to empty that shard instead: coterie drain ${primary.address}`)
    )
  return [
    ...emptied.flatMap((shard) => shardNotes(topology, shard, name)),
    primariesLeft(remainingShards(topology, drains, emptied).length),
    `a replica gets no slots, even after coterie undrain ${name}; that command prints how to make it a primary again`,
    ...(isDrained ? [] : emptied.map((shard) => failOverInstead(shard, about)))
  ]
}

/**
 * What an undrained replica is now. It is offered slots only if it lost its shard by a drain, or its primary can do
 * without it.
 */
export const undrainNotes = (
  topology: Topology,
  { record }: Pick<Decided, "record">,
  { client, fitReplicas, name }: Subject
): ReadonlyArray<string> =>
  replicasNamed(topology, name).map(({ primary, server, shard, subject }) => {
    const state = `${subject} is a replica of ${primary.address}`
    const offer = `to make it an empty primary, which deletes its copy of the data: ${makePrimary(client, server, primary)}`
    if (hasLostItsShard(record, server, primary)) return `${state} and gets no slots; ${offer}`
    const isSpare = replicasIn(shard).some((other) => other !== server && fitReplicas.has(other.id))
    return isSpare
      ? `${state} and gets no slots; that shard has another replica, so you may want ${offer}`
      : `${state}, as before`
  })

/** Whether a recent drain covered the server, but not the primary that it follows now. */
const hasLostItsShard = (record: Decided["record"], server: Server, primary: Server): boolean => {
  const covered = record.flatMap(({ decision }) => ("servers" in decision ? [decision.servers ?? []] : []))
  const last = covered.findLast((ids) => ids.includes(server.id))
  return last !== undefined && !last.includes(primary.id)
}

/** Says so if the name is that of a replica, whose primary an explanation is then about. */
export const replicaNotes = (topology: Topology, name: string): ReadonlyArray<string> =>
  replicasNamed(topology, name).map(
    ({ primary, subject }) => `${subject} is a replica of ${primary.address}, so the rest is about that primary`
  )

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

const shardNotes = (topology: Topology, shard: Shard, name: string): ReadonlyArray<string> => {
  const primary = primaryIn(shard)
  if (primary === undefined) return []
  const replicas = replicasIn(shard).map(({ address }) => address)
  const [become, load] = replicas.length === 0 ? ["becomes a replica", "loads"] : ["become replicas", "load"]
  const isNamed = serversNamed(topology, name).some(({ server }) => server === primary)
  return [
    ...(isNamed ? [] : [`${primary.address} has taken over the shard of ${name}, so the drain continues there`]),
    `without slots, ${listed([primary.address, ...replicas])} ${become} of the primary that took the last slot and ${load} its whole dataset (unless cluster-allow-replica-migration is no)`
  ]
}

/** A failover needs the votes of most primaries, and the one that failed counts among them. */
const primariesLeft = (count: number): string => {
  const left = count === 1 ? "1 primary remains" : `${count} primaries remain`
  return count < 3 ? `${left}; with fewer than 3, no replica takes over automatically when a primary fails` : left
}

const failOverInstead = (shard: Shard, { fitReplicas }: Subject): string => {
  const heir = replicasIn(shard).find(({ id }) => fitReplicas.has(id))
  return heir === undefined
    ? "the shard has no working replica, so you cannot fail over instead"
    : `to take only this server out and keep its shard, fail over first: coterie leader ${(primaryIn(shard) ?? heir).address} --transfer ${heir.address}`
}

const replicasIn = ({ servers = [] }: Shard): ReadonlyArray<Server> => servers.filter(({ role }) => role === "replica")

const replicasNamed = (topology: Topology, name: string) =>
  serversNamed(topology, name).flatMap(({ server, shard }) => {
    const primary = primaryIn(shard)
    const subject = name === server.address ? name : `${name} (${server.address})`
    return primary === undefined || primary === server ? [] : [{ primary, server, shard, subject }]
  })
