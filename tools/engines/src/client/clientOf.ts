import { askWith } from "./Ask.ts"
import type { EngineClient } from "./EngineClient.ts"
import { etcdClient } from "./etcd.ts"
import { natsClient } from "./nats.ts"
import { clusterClient, sentinelClient } from "./redis.ts"
import { rqliteClient } from "./rqlite.ts"

const clients = {
  etcd: (timeoutMillis: number) => etcdClient(askWith({ timeoutMillis })),
  rqlite: (timeoutMillis: number) => rqliteClient(askWith({ timeoutMillis })),
  nats: natsClient,
  valkey: clusterClient,
  sentinel: sentinelClient
}

/** The kinds of an agent's `backend`. */
export type EngineKind = keyof typeof clients

/** A client for a cluster of these tools, without TLS. Each request has a connection of its own. */
export const clientOf = (kind: EngineKind, timeoutMillis: number): EngineClient => clients[kind](timeoutMillis)
