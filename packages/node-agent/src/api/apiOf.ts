/** Joins groups of endpoints into one API. Several features may add endpoints to the same group. */
import { Context } from "effect"
import { HttpApi, type HttpApiEndpoint, type HttpApiGroup, HttpApiMiddleware, OpenApi } from "effect/http-api"

import { declareBearer } from "./guard/declareBearer.ts"

/**
 * Marks a group whose changes carry secrets. Other machines may then make them only with a token over TLS, and no audit
 * line has their body.
 */
export const CarriesSecrets: Context.Reference<boolean> = Context.Reference(
  "@coterie/node-agent/api/apiOf/CarriesSecrets",
  { defaultValue: () => false }
)

/** Marks a group whose requests carry files. Its handlers read the body themselves, and no audit line has it. */
export const CarriesFiles: Context.Reference<boolean> = Context.Reference(
  "@coterie/node-agent/api/apiOf/CarriesFiles",
  { defaultValue: () => false }
)

/** The first group with the endpoints of the second, which replace those of the same name. */
export function joinGroups<
  Name extends string,
  First extends HttpApiEndpoint.Constraint,
  Second extends HttpApiEndpoint.Constraint
>(
  first: HttpApiGroup.HttpApiGroup<Name, First>,
  second: HttpApiGroup.HttpApiGroup<Name, Second>
): HttpApiGroup.HttpApiGroup<Name, Exclude<First, { readonly identifier: Second["identifier"] }> | Second>
export function joinGroups(first: HttpApiGroup.Top, second: HttpApiGroup.Top): HttpApiGroup.Top
export function joinGroups(first: HttpApiGroup.Top, second: HttpApiGroup.Top): HttpApiGroup.Top {
  return Object.values(second.endpoints).reduce(
    (group, endpoint) => group.add(endpoint),
    first.annotateMerge(second.annotations)
  )
}

export const apiOf = <const Groups extends readonly [HttpApiGroup.Constraint, ...Array<HttpApiGroup.Constraint>]>(
  ...groups: Groups
) =>
  HttpApi.make("coterie")
    .add(...groups)
    .middleware(HttpApiMiddleware.ProblemDetails)
    .annotateMerge(OpenApi.annotations({ title: "Coterie agent", version: "1", transform: declareBearer }))
