/** The bank as a feature of an agent. */
import { defineFeature, makeAgent, required } from "@coterie/node-agent/compose"
import { drain } from "@coterie/node-agent/features/drain"
import { shards } from "@coterie/node-agent/features/shards"
import { Layer, Schema } from "effect"

import { http } from "./http.ts"
import { postgresLedger } from "./postgresLedger.ts"
import { bank } from "./service.ts"

const feature = defineFeature({
  name: "bank",
  config: { bank: { port: required(Schema.Int, "Port of the bank's API.") } },
  layer: (config) =>
    http(config.bank.port).pipe(
      Layer.provide(bank),
      Layer.provide(postgresLedger(process.env["DATABASE_URL"] ?? "")),
      Layer.orDie
    )
})

makeAgent([drain, feature, shards]).main({ name: "bank" })
