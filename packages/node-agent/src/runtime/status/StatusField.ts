/** A feature's part of the status, as both the agent and the command line know it. */
import { assertKnown } from "@coterie/membership/internal/options"
import type { Schema } from "effect"

import { tableOf } from "../../core/featureTable.ts"

/** A field of `/v1/status`, and its line in `coterie status`. */
export interface StatusField<S extends Schema.Codec<unknown, unknown> = Schema.Codec<unknown, unknown>> {
  readonly name: string
  readonly schema: S
  /** The first word of the line; by default the name. */
  readonly label?: string
  line(value: S["Type"]): string
}

/** Declares a field of the status. List it in the feature's `status`, and give it a value with `Status.show`. */
export const statusField = <S extends Schema.Codec<unknown, unknown>>(field: StatusField<S>): StatusField<S> => {
  assertKnown("statusField", ["name", "schema", "label", "line"], field)
  return field
}

/** The fields of all features. Throws if two have the same name. */
export const statusFieldsOf = (
  features: ReadonlyArray<{ readonly name: string; readonly status?: ReadonlyArray<StatusField> }>
): ReadonlyArray<StatusField> =>
  Object.values(
    tableOf(features, "the status", ({ status = [] }) => Object.fromEntries(status.map((field) => [field.name, field])))
  )

/** The lines of the fields that a status has. A field whose `line` throws shows why, so that the rest can still be read. */
export const featureLines = (fields: ReadonlyArray<StatusField>, status: object) =>
  fields.flatMap((field) => {
    const value: unknown = Reflect.get(status, field.name)
    const label = field.label ?? field.name
    try {
      return value === undefined ? [] : [{ name: field.name, label, text: field.line(value) }]
    } catch (error) {
      return [{ name: field.name, label, text: `cannot be shown: ${String(error)}` }]
    }
  })
