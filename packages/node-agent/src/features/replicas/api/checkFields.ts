/** A caller who asks for a dry run in a way that the route does not know must not get the real thing. */
import { listed } from "@coterie/election/rules"
import { Effect, Predicate } from "effect"
import type { HttpServerRequest } from "effect/http"

import { GroupChangeReport } from "../model/responses.ts"
import { UnknownField } from "./routes.ts"

interface KnownFields {
  /** Undefined if the body is a file. */
  readonly body?: ReadonlyArray<string>
  readonly query?: ReadonlyArray<string>
  /** The route gives up data, so it refuses every unknown name, apart from the fields of its own response. */
  readonly isStrict?: boolean
}

const asksForDryRun = ([name, value]: readonly [string, unknown]) =>
  /dry.?run|^dry$/i.test(name) && value !== false && value !== "false"

export const checkFields = Effect.fnUntraced(function* (
  request: HttpServerRequest.HttpServerRequest,
  { body, isStrict = false, query = [] }: KnownFields
) {
  const json = body && (yield* Effect.orElseSucceed(request.json, () => undefined))
  const unknownIn = (given: Iterable<readonly [string, unknown]>, known: ReadonlyArray<string>) =>
    [...given].filter((one) => !known.includes(one[0]) && (isStrict || asksForDryRun(one)))
  const fields = Predicate.isObject(json) ? Object.entries(json) : []
  const [unknown] = Object.entries({
    field: unknownIn(fields, [...(body ?? []), ...Object.keys(GroupChangeReport.fields)]),
    "query parameter": unknownIn(new URL(request.url, "http://agent").searchParams, query),
    header: Object.entries(request.headers).filter(asksForDryRun)
  }).flatMap(([place, all]) => all.map(([name]) => `${place} ${JSON.stringify(name.slice(0, 64))}`))
  if (unknown === undefined) return
  const known =
    body === undefined
      ? `${listed(query)} in the query`
      : `${body.length === 0 ? "no fields" : listed(body)} in the body`
  return yield* new UnknownField({
    detail: `nothing was changed, because the ${unknown} is unknown; this route takes ${known}`
  })
})
