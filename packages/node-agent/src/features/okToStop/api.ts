/** The route that says whether nodes may stop. */
import { Unchecked } from "@coterie/election"
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiError, HttpApiGroup } from "effect/http-api"

import { describe } from "../../api/parameters.ts"
import { NotThere } from "../../api/problems.ts"

/** The question selects no member, or names one that the engine does not have. */
export class SelectionInvalid extends HttpApiError.Problem<SelectionInvalid>()("SelectionInvalid", {
  type: "urn:coterie:selection-invalid",
  status: 400,
  title: "No such member"
}) {}

/** Whether the members may stop together. A yes rests on a reading that began after the question. */
export const OkToStopReport = Schema.Struct({
  schema: Schema.Literal("ok-to-stop/v1"),
  isOk: Schema.Boolean,
  /** The members of the engine that the question selects. */
  members: Schema.Array(Schema.String),
  /** Why not, one sentence each. */
  reasons: Schema.Array(Schema.String),
  /** What clients will notice, and what was not checked. */
  notes: Schema.Array(Schema.String),
  /** What a yes could not take into account, as data. The last `notes` are its sentences. */
  unchecked: Schema.optional(Schema.Array(Unchecked))
})
/** Whether the members may stop together. */
export type OkToStopReport = typeof OkToStopReport.Type

const name = Schema.String.check(Schema.isMaxLength(512))
const names = Schema.optionalKey(Schema.Union([name, Schema.Array(name).check(Schema.isMaxLength(1000))]))

export const OkToStopApi = HttpApiGroup.make("state").add(
  HttpApiEndpoint.get("okToStop", "/v1/ok-to-stop", {
    query: {
      node: names,
      host: names,
      zone: names,
      ignore: names,
      acceptUnchecked: Schema.optionalKey(Schema.Literals(["true", "false"]))
    },
    success: OkToStopReport,
    error: [NotThere, SelectionInvalid]
  }).annotateMerge(
    describe(
      "Whether these members of the engine may stop together. `ignore` takes the code of a finding. It may be repeated, like `node`, `host` and `zone`."
    )
  )
)
