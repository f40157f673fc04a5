/**
 * Starts the feature `locality`. An agent that places no leaders itself still serves the routes, with the answers of
 * the agents that do.
 */
import { Effect, Layer } from "effect"

import { Status } from "../../runtime/status/Status.ts"
import { Groups } from "../groups/Groups.ts"
import type { LocalityConfig, LocalityParts } from "./config.ts"
import { serveLocality } from "./handlers.ts"

/** Provides `LeaderLocality` if it is enabled and this agent has an engine with groups. */
export const localityLayer = (config: LocalityConfig, parts: LocalityParts) =>
  Layer.effectDiscard(serveLocality).pipe(
    Layer.provideMerge(
      Layer.unwrap(
        Effect.gen(function* () {
          const { engine } = yield* Groups
          const isOn = engine !== undefined && config.locality.enabled
          yield* (yield* Status).logAtStart({
            locality: isOn ? (parts.localityOptions?.mode ?? config.locality.mode) : "off"
          })
          if (!isOn) return Layer.empty
          const { placerLayer } = yield* Effect.promise(() => import("./placer/placerLayer.ts"))
          return placerLayer(config, parts, engine)
        })
      )
    )
  )
