/** Answers the route that closes an entity. Only a server that guards its writes mounts it. */
import { Effect } from "effect"
import { HttpApiBuilder } from "effect/http-api"

import { ShardDirectory } from "../node/ShardDirectory.ts"
import { EntityCloseApi, keyProblemOf } from "./ShardsApi.ts"

/** Handles the group `entities` of an API called `coterie`. */
export const closeHandlers = HttpApiBuilder.group(EntityCloseApi, "entities", (handlers) =>
  Effect.map(ShardDirectory, ({ entities }) =>
    handlers.handle("close", ({ query }) =>
      entities.close(query).pipe(
        Effect.map(({ entity, outcome }) => ({ schema: "entity/v1" as const, ...entity, outcome })),
        Effect.mapError(keyProblemOf)
      )
    )
  )
)
