/** Turns what was added to `Routes` into routes of the HTTP router. */
import { Context, Layer } from "effect"
import { type HttpApi, HttpApiBuilder, type HttpApiGroup, HttpApiMiddleware } from "effect/http-api"

import { apiOf, joinGroups } from "../apiOf.ts"
import type { ServedGroup } from "../Routes.ts"

// oxlint-disable typescript/no-unsafe-type-assertion -- `serve` has checked each handler against its endpoint; here the groups are data

/** Mounts the groups, and `/openapi.json` for all of them. */
export const mountGroups = (served: ReadonlyArray<ServedGroup>) => {
  const byName = [...Map.groupBy(served, ({ group }) => group.identifier)]
  const groups = byName.map(([, parts]) =>
    parts.map(({ group }) => group as HttpApiGroup.Top).reduce((all, next) => joinGroups(all, next))
  )
  const api = apiOf(...(groups as [HttpApiGroup.Top])) as unknown as HttpApi.Top
  const handlers = byName.map(([name, parts]) => {
    const all = parts.map((part) => part.handlers)
    const handleAll = (unhandled: { handleAll(all: never): unknown }) =>
      unhandled.handleAll(Object.assign({}, ...all) as never) as never
    return all.find(Layer.isLayer) ?? HttpApiBuilder.group(api, name, handleAll)
  })
  return HttpApiBuilder.layer(api, { openapiPath: "/openapi.json" }).pipe(
    Layer.provide(handlers as [Layer.Layer<HttpApiGroup.Service<string, string>>]),
    Layer.provide(HttpApiMiddleware.layerProblemDetails({ includeDetails: true }))
  )
}

/** The paths of the groups that have the mark. */
export const routesMarked = (
  served: ReadonlyArray<ServedGroup>,
  mark: Context.Reference<boolean>
): ReadonlySet<string> =>
  new Set(
    served
      .map(({ group }) => group as HttpApiGroup.Top)
      .filter(({ annotations }) => Context.get(annotations, mark))
      .flatMap(({ endpoints }) => Object.values(endpoints).map(({ path }) => path))
  )
