/**
 * Command lines that an operator runs against Valkey or Redis servers. They leave out the options for credentials and
 * TLS.
 */
import { addressFlags } from "./commandLine.ts"

/** The client that comes with the servers. */
export type Client = "valkey-cli" | "redis-cli"

/** A server that a command goes to, or names. */
interface Target {
  readonly id: string
  readonly address: string
}

/** The client for servers of this version, such as `Redis 8.8.0`. */
export const clientFor = (version: string | undefined): Client =>
  version?.startsWith("Redis") === true ? "redis-cli" : "valkey-cli"

/** Sends a command to one server. */
export const serverCommand = (client: Client, { address }: Pick<Target, "address">, words: string): string =>
  `${client} ${addressFlags(address)} ${words}`

/** Sends a `CLUSTER` command to one server. */
export const clusterCommand = (client: Client, server: Pick<Target, "address">, words: string): string =>
  serverCommand(client, server, `CLUSTER ${words}`)

/** Adds a new server as a replica of the primary. `valkey-cli` takes the options of `redis-cli` too. */
export const addReplica = (client: Client, { address, id }: Target): string =>
  `${client} --cluster add-node NEW_HOST:PORT ${address} --cluster-slave --cluster-master-id ${id}`

/** Turns a replica into an empty primary. After a soft reset, Redis would go on listing it in its old shard. */
export const makePrimary = (client: Client, server: Target, other: Target): string =>
  [
    clusterCommand(client, server, "RESET HARD"),
    clusterCommand(client, other, `FORGET ${server.id}`),
    `${client} --cluster add-node ${server.address} ${other.address}`
  ].join(" && ")
