/** The engines of the trial, by the name that `--engine` takes. */
import { etcd } from "./etcd.ts"
import { nats } from "./nats.ts"
import { rqlite } from "./rqlite.ts"
import { sentinel } from "./sentinel.ts"
import { valkeyCluster } from "./valkey.ts"

export const engines = {
  rqlite,
  etcd,
  nats,
  valkey: valkeyCluster("valkey"),
  redis: valkeyCluster("redis"),
  sentinel
}

export type EngineName = keyof typeof engines
