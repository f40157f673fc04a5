/**
 * A custom agent with all built-in features. It runs shards with standbys, and has a table and things to drain and pin
 * of its own.
 */
import { Election } from "@coterie/election"
import { PeerCalls, Reachability } from "@coterie/membership"
import { ShardKind } from "@coterie/rebalancer"
import { Effect, Layer, Schema } from "effect"

import { AgentElection, defineFeature, defineTable, makeAgent } from "../../src/compose.ts"
import { builtInFeatures } from "../../src/features/builtIn.ts"
import { Workloads } from "../../src/features/drain/Workloads.ts"

const rooms = Effect.gen(function* () {
  const { election } = yield* AgentElection
  const shards = Number(process.env["ROOMS"] ?? 0)
  if (election === undefined || shards === 0) return Layer.empty
  return ShardKind.make({ name: "rooms", shards })
    .layer({
      interval: "500 millis",
      standbys: 1,
      state: { open: () => Effect.void, catchUp: () => Effect.succeed(0) },
      run: () => Effect.void
    })
    .pipe(Layer.provide([Layer.succeed(Election, election), Layer.succeed(PeerCalls, (yield* Reachability).calls)]))
})

const jobs = Workloads.use((workloads) =>
  workloads.register({
    kind: "jobs",
    on: () => Effect.succeed([]),
    otherNodes: {
      hint: "names that begin with spare",
      has: (name) => Effect.succeed(name.startsWith("spare"))
    },
    // The test that kills commits marks each round by such pins.
    checkPin: (pin) => Effect.succeed("slot" in pin && pin.node.startsWith("round-") ? { node: pin.node } : undefined)
  })
)

const oddities = defineTable({
  name: "oddities",
  comment: "Values that are hard to carry",
  fields: {
    text: Schema.String,
    someWords: Schema.Array(Schema.String),
    json: Schema.Record(Schema.String, Schema.String)
  },
  columns: { text: "It's a text", someWords: "Texts", json: "An object" },
  read: Effect.succeed({
    rows: [
      ...["", "NULL", "\\.", 'a,"b"\n\\;', "=1+1", "nul\0 \ud800"].map((text) => ({
        text,
        someWords: [text],
        json: { [text]: text }
      })),
      {}
    ]
  })
})

const own = defineFeature({
  name: "own",
  tables: async () => ({ tables: [oddities] }),
  layer: () => Layer.merge(Layer.unwrap(rooms), Layer.effectDiscard(jobs))
})

makeAgent([...builtInFeatures, own]).main()
