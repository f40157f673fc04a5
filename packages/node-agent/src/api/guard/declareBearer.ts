/** Adds to the OpenAPI document what `guardRoutes` does in front of the API: bearer tokens, 401 and 403. */
import { Predicate, Record } from "effect"
import type { OpenApi } from "effect/http-api"

import { neededRole } from "./core/access.ts"

type Operation = OpenApi.OpenAPISpecOperation

const bearer = {
  type: "http",
  scheme: "bearer",
  description:
    "A token of `api.tokens_file`; `coterie token create` makes one. An agent without that file needs no token."
}

const content = {
  "application/problem+json": {
    schema: {
      type: "object",
      properties: {
        type: { type: "string" },
        title: { type: "string" },
        status: { type: "integer" },
        detail: { type: "string" }
      },
      required: ["type", "title", "status", "detail"]
    }
  }
}

/** The document with the bearer scheme on every operation that needs a role. */
export const declareBearer = ({ components, paths, ...document }: Partial<OpenApi.OpenAPISpec>) => ({
  ...document,
  paths: Record.map(paths ?? {}, (operations, route) =>
    Object.fromEntries(
      Object.entries(operations).map(([method, operation]) => [
        method,
        isOperation(operation) ? guarded(operation, method, route) : operation
      ])
    )
  ),
  components: { ...components, securitySchemes: { ...components?.securitySchemes, bearer } }
})

const isOperation = (entry: unknown): entry is Operation => Predicate.hasProperty(entry, "responses")

const guarded = (operation: Operation, method: string, route: string) => {
  const role = neededRole({ method: method.toUpperCase(), route })
  if (role === undefined) return operation
  const unauthorized = {
    description: `The token is missing or unknown. This needs the role ${role}.`,
    headers: { "WWW-Authenticate": { schema: { type: "string", const: "Bearer" } } },
    content
  }
  // Every token has at least the role of a probe.
  const forbidden = role === "probe" ? {} : { 403: { description: `The token lacks the role ${role}.`, content } }
  return {
    ...operation,
    // The empty requirement makes the token optional.
    security: [{ bearer: [] }, {}],
    responses: { ...forbidden, ...operation.responses, 401: unauthorized }
  }
}
