/** The engines of the trial. Each starts its nodes with the site's settings. */
import type { EngineName } from "../core/settings.ts"
import type { Deployment } from "../Deployment.ts"
import type { Site } from "../Site.ts"
import { cluster } from "./cluster.ts"
import { etcd } from "./etcd.ts"
import { nats } from "./nats.ts"
import { rqlite } from "./rqlite.ts"
import { sentinel } from "./sentinel.ts"

export const engines: Readonly<Record<EngineName, (site: Site) => Promise<Deployment>>> = {
  sentinel,
  cluster,
  nats,
  etcd,
  rqlite
}
