/** Elects the agents' leader by a lease in a store, so that there is no list of voters to edit. */
import { Effect, Layer, type Schema } from "effect"

import { issueAt } from "../../config/configValues.ts"
import { defineFeature } from "../../Feature.ts"
import { leaseSections, storeProblem } from "./config.ts"

const layers = Effect.promise(() => import("./leaseLayer.ts"))

/** Adds `election.strategy: store`, with which the agents elect by a lease in a database. */
export const lease = defineFeature({
  name: "lease",
  config: leaseSections,
  check: (config): ReadonlyArray<Schema.FilterIssue> => {
    const problem = storeProblem(config)
    return problem === undefined ? [] : [issueAt(["election", "store"], problem)]
  },
  elections: {
    store: {
      layer: (config) => Layer.unwrap(Effect.map(layers, ({ leaseElection }) => leaseElection(config))),
      note: (config) => Layer.unwrap(Effect.map(layers, ({ leaseNote }) => leaseNote(config))),
      namedNote: (config, name) => Layer.unwrap(Effect.map(layers, ({ leaseNote }) => leaseNote(config, name)))
    }
  }
})
