/** Answers the routes about shards. An agent mounts this layer, and so can a process without one. */
import { Effect, Layer } from "effect"
import { type HttpRouter, HttpServer } from "effect/http"
import { HttpApiBuilder, HttpApiMiddleware } from "effect/http-api"

import type { DirectoryUnavailable, ShardsUnknown } from "../model/shardReports.ts"
import { ShardDirectory } from "../node/ShardDirectory.ts"
import { CoordinatorUnavailable, keyProblemOf, NoSuchShards, ShardsApi } from "./ShardsApi.ts"

/** Handles the group `shards` of an API called `coterie`. */
export const shardsHandlers = HttpApiBuilder.group(ShardsApi, "shards", (handlers) =>
  Effect.gen(function* () {
    const directory = yield* ShardDirectory
    return handlers.handleAll({
      spaces: () =>
        directory.spaces.pipe(
          Effect.map((spaces) => ({ schema: "shards/v1" as const, spaces })),
          Effect.mapError(unavailable)
        ),
      list: ({ params: { space }, query: { from = 0, limit = 100, order = "number" } }) =>
        directory.list({ space, order, from, limit }).pipe(
          Effect.map((listed) => ({ schema: "shard-list/v1" as const, ...listed })),
          Effect.mapError(problemOf)
        ),
      entities: ({ query: { busiest, limit = 20, ...named } }) =>
        directory.entities.list({ ...named, limit, busiest: busiest === "true" }).pipe(
          Effect.map((listed) => ({ schema: "entities/v1" as const, ...listed })),
          Effect.mapError(problemOf)
        ),
      entity: ({ query }) =>
        directory.entities.inspect(query).pipe(
          Effect.map((entity) => ({ schema: "entity/v1" as const, ...entity })),
          Effect.mapError(keyProblemOf)
        ),
      explain: ({ query: { key, shard, space } }) => {
        const which = shard === undefined ? key !== undefined && { key } : { shard }
        if (which === false)
          return Effect.fail(new NoSuchShards({ detail: "say which shard: ?key=room-17 or ?shard=3" }))
        return directory.explain({ which, ...(space === undefined ? {} : { space }) }).pipe(
          Effect.map((explained) => ({ schema: "shard/v1" as const, ...explained })),
          Effect.mapError(problemOf)
        )
      }
    })
  })
)

const unavailable = ({ detail }: DirectoryUnavailable) => new CoordinatorUnavailable({ detail })

const problemOf = (error: DirectoryUnavailable | ShardsUnknown) =>
  error._tag === "ShardsUnknown" ? new NoSuchShards({ detail: error.detail }) : unavailable(error)

/**
 * Adds the routes about shards to the `HttpRouter` of a process without an agent. They have no authentication, so
 * protect them as you protect your metrics.
 */
export const shardRoutes: Layer.Layer<never, never, HttpRouter.HttpRouter | ShardDirectory> = HttpApiBuilder.layer(
  ShardsApi
).pipe(
  Layer.provide(shardsHandlers),
  Layer.provide([HttpApiMiddleware.layerProblemDetails({ includeDetails: true }), HttpServer.layerServices])
)
