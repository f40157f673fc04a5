/** Starts the feature `reads`. */
import { Duration, Effect, Layer, Ref } from "effect"

import { Status } from "../../runtime/status/Status.ts"
import { Groups } from "../groups/Groups.ts"
import type { ReadsConfig } from "./config.ts"
import { serveProbes } from "./handlers.ts"
import { readsFindings } from "./problems.ts"
import { shareAges } from "./shareAges.ts"
import { trackGroups } from "./trackGroups.ts"

/** Tracks the replicas, serves the probes, and adds the ages to `coterie engine`. */
export const readsLayer = (config: ReadsConfig) =>
  Layer.effectDiscard(
    Effect.gen(function* () {
      const { engine, replicaAges } = yield* Groups
      const tracked = yield* trackGroups(engine, config.reads)
      yield* Ref.set(replicaAges, yield* shareAges(tracked))
      yield* (yield* Status).reportFindings("reads", {
        read: Effect.sync(() => ({
          findings: readsFindings(tracked, Duration.toMillis(config.reads.interval))
        }))
      })
      yield* serveProbes(config.node.id, tracked)
    })
  )
