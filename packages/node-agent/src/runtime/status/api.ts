import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup, OpenApi } from "effect/http-api"

import { describe } from "../../api/parameters.ts"
import { StatusReport } from "./responses.ts"
import type { StatusField } from "./StatusField.ts"

/** `/v1/status`, with the schema that the agent's features make of it. */
export const statusApi = <Report extends Schema.Codec<StatusReport, unknown>>(report: Report) =>
  HttpApiGroup.make("state")
    .add(
      HttpApiEndpoint.get("status", "/v1/status", { success: report }).annotateMerge(describe("The agent at a glance."))
    )
    .annotateMerge(OpenApi.annotations({ description: "What this node knows and decided." }))

/** Features could use these names before the runtime did, so their fields win. */
export const yieldingFields = ["findings", "unchecked", "featureLines"] as const

/** Whether a feature has taken this field from the runtime. */
export const isTaken = (fields: ReadonlyArray<StatusField>, name: (typeof yieldingFields)[number]): boolean =>
  fields.some((field) => field.name === name)

/** The schema of the status with these fields of features. Throws if one has the name of another field of the runtime. */
export const statusSchema = (fields: ReadonlyArray<StatusField>): Schema.Codec<StatusReport, unknown> => {
  const taken = fields.find(
    ({ name }) => Object.hasOwn(StatusReport.fields, name) && !yieldingFields.some((one) => one === name)
  )
  if (taken !== undefined)
    throw new Error(`the field "${taken.name}" of the status belongs to the runtime; choose another name`)
  return Schema.Struct({
    ...StatusReport.fields,
    ...Object.fromEntries(fields.map(({ name, schema }) => [name, Schema.optional(schema)] as const))
  })
}
