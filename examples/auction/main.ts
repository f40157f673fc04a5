/**
 * One process of the auction house: a web process if `PORT` is set, and otherwise a worker.
 *
 *     export DATABASE_URL=postgres://app@127.0.0.1/auction
 *     PROBES=9001 node main.ts & PROBES=9002 node main.ts & PROBES=9003 PORT=8000 node main.ts &
 *     curl -X PUT 127.0.0.1:8000/auctions/vase --json "{\"endsAt\":$(($(date +%s) + 20))000}"
 *     curl -X PUT 127.0.0.1:8000/auctions/vase/bid --json '{"bidder":"ann","price":5}'
 *     curl 127.0.0.1:8000/auctions/vase
 */
import { ScheduledJobs } from "@coterie/election/ScheduledJobs"
import { EntityStore } from "@coterie/rebalancer"
import { ShardCluster } from "@coterie/rebalancer/ShardCluster"
import { NodeRuntime } from "@effect/platform-node"
import { PgClient } from "@effect/sql-pg"
import { Layer, Redacted } from "effect"

import { http } from "./http.ts"
import { web, worker } from "./service.ts"

const { DATABASE_URL = "", IP = "127.0.0.1", PORT, PROBES = "9001" } = process.env
const place = { name: "auction", store: DATABASE_URL }

const cluster = ShardCluster.layer({ ...place, host: IP, probes: Number(PROBES) })
const database = Layer.provideMerge(
  EntityStore.layerSql,
  PgClient.layer({ url: Redacted.make(DATABASE_URL) })
)

if (PORT === undefined)
  worker.pipe(
    Layer.provide([cluster, database, ScheduledJobs.layer(place)]),
    Layer.launch,
    NodeRuntime.runMain
  )
else http(Number(PORT)).pipe(Layer.provide(web), Layer.provide(cluster), Layer.launch, NodeRuntime.runMain)
