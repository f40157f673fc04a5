/** One process of the service. With a URL and a body as its arguments, it also sends a webhook. */
import { EntityStore } from "@coterie/rebalancer"
import { ShardCluster } from "@coterie/rebalancer/ShardCluster"
import { NodeRuntime } from "@effect/platform-node"
import { PgClient } from "@effect/sql-pg"
import { Effect, Layer, Redacted } from "effect"
import { FetchHttpClient } from "effect/http"

import { Endpoints, worker } from "./service.ts"

const { DATABASE_URL = "", IP = "127.0.0.1", PROBES = "9001" } = process.env
const [url, body = ""] = process.argv.slice(2)

const cluster = ShardCluster.layer({ name: "hooks", store: DATABASE_URL, host: IP, probes: Number(PROBES) })
const store = Layer.provide(EntityStore.layerSql, PgClient.layer({ url: Redacted.make(DATABASE_URL) }))

// In your service, a route of its API makes this call.
const send = url === undefined ? Effect.void : Endpoints.client(url, { timeout: "1 minute" }).Send({ body })

Layer.effectDiscard(send).pipe(
  Layer.provide(worker),
  Layer.provide([cluster, store, FetchHttpClient.layer]),
  Layer.launch,
  NodeRuntime.runMain
)
