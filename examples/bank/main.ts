/** One process of the bank. */
import { ShardCluster } from "@coterie/rebalancer/ShardCluster"
import { NodeRuntime } from "@effect/platform-node"
import { Layer } from "effect"
import { FetchHttpClient } from "effect/http"
import { OtlpSerialization, OtlpTracer } from "effect/observability"

import { http } from "./http.ts"
import { postgresLedger } from "./postgresLedger.ts"
import { bank } from "./service.ts"

const { DATABASE_URL = "", IP = "127.0.0.1", PORT = "8001", PROBES = "9001" } = process.env

const cluster = ShardCluster.layer({ name: "bank", store: DATABASE_URL, host: IP, probes: Number(PROBES) })

const tracing = OtlpTracer.layerFromConfig({ resource: { serviceName: "bank" } }).pipe(
  Layer.provide([OtlpSerialization.layerJson, FetchHttpClient.layer])
)

http(Number(PORT)).pipe(
  Layer.provide(bank),
  Layer.provide([cluster, postgresLedger(DATABASE_URL)]),
  Layer.provide(tracing),
  Layer.launch,
  NodeRuntime.runMain
)
