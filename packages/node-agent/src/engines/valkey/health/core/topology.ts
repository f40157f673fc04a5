/** A Valkey Cluster and its agents, as the rules about drains, pins and problems see them. */
import type { ValkeyServer, ValkeyShard } from "../../driver/ValkeyCluster.ts"

export type Server = ValkeyServer
export type Shard = Omit<ValkeyShard, "replicas">

/** A member of the agents' cluster. */
export interface AgentMember {
  readonly id: string
  readonly address: string | undefined
  readonly state: string
  readonly metadata: Readonly<Record<string, string>>
}

/** The servers and the agents. */
export interface Topology {
  readonly shards: ReadonlyArray<Shard>
  readonly members: ReadonlyArray<AgentMember>
}

/** A server with its shard. */
export interface PlacedServer {
  readonly server: Server
  readonly shard: Shard
}

/** Every server of the cluster. */
export const serversIn = (shards: ReadonlyArray<Shard>): ReadonlyArray<PlacedServer> =>
  shards.flatMap((shard) => (shard.servers ?? []).map((server) => ({ server, shard })))

/** The server that holds a shard's slots; until a replica has taken over, that is the primary that failed. */
export const primaryIn = ({ primary, servers = [], slots }: Shard): Server | undefined =>
  primary === undefined
    ? servers.find(({ role }) => role === "primary" && slots > 0)
    : servers.find(({ address, role }) => role === "primary" && address === primary)

/** The shard that owns a slot. It does without the driver's `hasSlot`, because agents without Valkey load this file. */
export const ownerOf = (shards: ReadonlyArray<Shard>, slot: number): Shard | undefined =>
  shards.find(({ ranges = [] }) => ranges.some(({ first, last }) => first <= slot && slot <= last))
