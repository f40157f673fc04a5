/** The route that reloads the configuration. */
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiError, HttpApiGroup, OpenApi } from "effect/http-api"

import { describe } from "../../api/parameters.ts"
import { MutationRefused, NotThere } from "../../api/problems.ts"

export const ReloadReport = Schema.Struct({
  schema: Schema.Literal("reload/v1"),
  node: Schema.String,
  /** A secret is `***`. `from` and `to` are absent where the key is not set. */
  changes: Schema.Array(
    Schema.Struct({
      key: Schema.String,
      from: Schema.optional(Schema.String),
      to: Schema.optional(Schema.String)
    })
  ),
  notes: Schema.Array(Schema.String)
})

/** Nothing was changed; `reason` is `invalid` or `needsRestart`. */
export class ReloadRefused extends HttpApiError.Problem<ReloadRefused>()(
  "ReloadRefused",
  { type: "urn:coterie:reload-refused", status: 409, title: "The configuration was not reloaded" },
  { reason: Schema.String, problems: Schema.Array(Schema.String) }
) {}

export const ReloadGroup = HttpApiGroup.make("reload")
  .add(
    HttpApiEndpoint.post("reload", "/v1/reload", {
      success: ReloadReport,
      error: [MutationRefused, NotThere, ReloadRefused]
    }).annotateMerge(
      describe("Makes this agent read its configuration again, as SIGHUP does. It applies all changes or none.")
    )
  )
  .annotateMerge(OpenApi.annotations({ description: "Reload the configuration." }))
