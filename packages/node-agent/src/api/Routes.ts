/**
 * The routes of the operators' API. The runtime and the features add theirs while the agent starts; all but static
 * files are served behind one guard.
 */
import { refuseUnknown } from "@coterie/membership/internal/options"
import { Context, Effect, type Layer, Record } from "effect"
import { HttpRouter, type HttpServerResponse } from "effect/http"
import type { HttpApiEndpoint, HttpApiGroup } from "effect/http-api"

import { NotThere } from "./problems.ts"

type AnyHandler = (request: never) => Effect.Effect<unknown, unknown, unknown>

export type HandlersOf<Group extends HttpApiGroup.Constraint> = {
  readonly [Name in keyof Group["endpoints"]]: HttpApiEndpoint.Handler<Group["endpoints"][Name], never, unknown>
}

/** Endpoints with their handlers, by endpoint or as a layer of `HttpApiBuilder.group`. */
export interface ServedGroup {
  readonly group: HttpApiGroup.Constraint
  readonly handlers: Readonly<Record<string, AnyHandler>> | Layer.Layer<never>
}

/** A route that `/openapi.json` does not list. */
export type PlainRoute = HttpRouter.Route<unknown>

interface PlainOptions {
  /** Takes the place of an earlier plain route of the same method and path, instead of stopping the start. */
  readonly replace?: boolean
}

/**
 * What has been added so far. A later endpoint replaces an earlier one of the same group, name, method and path. Other
 * clashes are defects, which stop the start.
 */
export class Routes extends Context.Service<
  Routes,
  {
    add(served: ServedGroup): Effect.Effect<void>
    addPlain(route: PlainRoute, options?: PlainOptions): Effect.Effect<void>
    /**
     * Adds a GET route that tells nothing of the cluster, and so needs no token. Any other route of its path takes its
     * place.
     */
    addStatic(route: PlainRoute): Effect.Effect<void>
    readonly groups: Effect.Effect<ReadonlyArray<ServedGroup>>
    readonly plain: Effect.Effect<ReadonlyArray<PlainRoute>>
    readonly static: Effect.Effect<ReadonlyArray<PlainRoute>>
  }
>()("@coterie/node-agent/api/Routes") {}

export const makeRoutes = (): Routes["Service"] => {
  const groups: Array<ServedGroup> = []
  const plain = new Map<string, PlainRoute>()
  const files: Array<PlainRoute> = []
  const routeOfEndpoint = new Map<string, string>()
  return {
    add: (served) =>
      Effect.sync(() => {
        // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the constraint hides the method and path that every endpoint has
        const { endpoints, identifier } = served.group as HttpApiGroup.Top
        for (const [name, { method, path }] of Object.entries(endpoints)) {
          const endpoint = `"${name}" of the group "${identifier}"`
          const route = `${method} ${path}`
          const earlier = routeOfEndpoint.get(endpoint) ?? route
          if (earlier !== route)
            throw new Error(`${earlier} and ${route} are both the endpoint ${endpoint}; rename one of them`)
          routeOfEndpoint.set(endpoint, route)
        }
        groups.push(served)
      }),
    addPlain: (added, options) =>
      Effect.sync(() => {
        const route = `${added.method} ${added.path}`
        if (plain.has(route) && options?.replace !== true)
          throw new Error(`${route} is served twice; give one of the routes another path`)
        plain.set(route, added)
      }),
    addStatic: (added) => Effect.sync(() => void files.push(added)),
    groups: Effect.succeed(groups),
    plain: Effect.sync(() => [...plain.values()]),
    static: Effect.sync(() => {
      // The router ignores a slash at the end.
      const taken = new Set([...plain.keys(), ...routeOfEndpoint.values()].map((route) => route.replace(/\/$/, "")))
      return files.filter(({ path }) => !taken.has(`GET ${path}`.replace(/\/$/, "")))
    })
  }
}

/** Serves the endpoints of a group. The handlers may use every service that the caller has. */
export function serve<Group extends HttpApiGroup.Constraint, const Handlers extends HandlersOf<Group>>(
  group: Group,
  handlers: Handlers
): Effect.Effect<
  void,
  never,
  Routes | Exclude<Effect.Services<ReturnType<Handlers[keyof Handlers]>>, HttpRouter.Provided>
>
export function serve(group: HttpApiGroup.Constraint, handlers: Readonly<Record<string, AnyHandler>>) {
  return Effect.gen(function* () {
    const provide = yield* provideCallersServices<unknown>()
    const provided = Record.map(handlers, (handler) => (request: never) => provide(handler(request)))
    yield* (yield* Routes).add({ group, handlers: provided })
  })
}

/** Answers every endpoint of a group with 404 and this sentence: for a feature that is switched off. */
export const serveNotThere = (group: HttpApiGroup.Constraint, detail: string) =>
  Routes.use((routes) =>
    routes.add({
      group,
      handlers: Record.map(group.endpoints, () => () => Effect.fail(new NotThere({ detail })))
    })
  )

/** Serves a route that `/openapi.json` does not list, such as an alias or a page. */
export const servePlain = Effect.fnUntraced(function* <E, R>(
  method: "GET" | "OPTIONS" | "POST",
  path: `/${string}`,
  respond: Effect.Effect<HttpServerResponse.HttpServerResponse, E, R | HttpRouter.Provided>,
  options?: PlainOptions
) {
  yield* refuseUnknown("servePlain", ["replace"], options)
  const provide = yield* provideCallersServices<Exclude<R, HttpRouter.Provided>>()
  yield* (yield* Routes).addPlain(HttpRouter.route(method, path, provide(respond)), options)
})

/** Captures the services of the start. Those of a request, such as its scope and its caller, win over them. */
const provideCallersServices = <Services>() =>
  Effect.map(
    Effect.context<Services>(),
    (services) =>
      <A, E>(effect: Effect.Effect<A, E, unknown>): Effect.Effect<A, E> =>
        Effect.updateContext(effect, (request: Context.Context<never>) =>
          Context.makeUnsafe(Context.merge(services, request).mapUnsafe)
        )
  )
