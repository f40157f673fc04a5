/** One process writes to 20 rooms, and two other processes each read all of them. */
import { Effect } from "effect"

import { startSystem } from "../../streams/startSystem.ts"
import type { SystemName } from "../../streams/streamSystems.ts"
import type { Feature, Sample } from "../Comparison.ts"

const start = (system: SystemName) =>
  Effect.map(
    startSystem(system),
    (measure): Sample =>
      ({ seed, size }) =>
        measure({ messages: size, seed })
  )

export const feature: Feature = Effect.gen(function* () {
  const flood = { task: "time until two readers have N messages", size: 4000 }
  return {
    functions: {
      ...flood,
      ours: { "async: `runShards`": yield* start("Coterie, sealed") },
      peer: { name: "a direct WebSocket, unencrypted", sample: yield* start("direct WebSocket") }
    },
    entities: {
      ...flood,
      ours: { "Effect: entities": yield* start("Coterie, entities") },
      peer: { name: "Effect Cluster, unencrypted", sample: yield* start("Effect Cluster") }
    }
  }
})
