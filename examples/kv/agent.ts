/** The key-value service as a feature of an agent. */
import { defineFeature, durationBetween, makeAgent, required, withDefault } from "@coterie/node-agent/compose"
import { drain } from "@coterie/node-agent/features/drain"
import { fencedDispatcher, rebalancer } from "@coterie/node-agent/features/rebalancer"
import { Layer, Schema } from "effect"

import { dispatcher } from "./balance.ts"
import { Cpu } from "./Cpu.ts"
import { http } from "./http.ts"
import { service } from "./service.ts"
import { Store } from "./Store.ts"

const kv = defineFeature({
  name: "kv",
  config: {
    kv: {
      port: required(Schema.Int, "Port of the key-value API."),
      grace: withDefault(durationBetween("0s", "1h"), "1m", "How long an absent node keeps its shards.")
    }
  },
  layer: (config) =>
    Layer.merge(http(config.kv.port), fencedDispatcher(dispatcher)).pipe(
      Layer.provideMerge(Layer.orDie(service(config.kv.grace))),
      Layer.provide([Store.layer("kv.db"), Cpu.layer])
    )
})

makeAgent([drain, kv, rebalancer]).main({ name: "kv" })
