/** A feature's part of the status, as both the agent and the command line know it. */
import type { Schema } from "effect"

/** A field of `/v1/status`, and its line in `coterie status`. */
export interface StatusField<S extends Schema.Codec<unknown, unknown> = Schema.Codec<unknown, unknown>> {
  readonly name: string
  readonly schema: S
  /** The first word of the line; by default the name. */
  readonly label?: string
  line(value: S["Type"]): string
}

/** Declares a field of the status. List it in the feature's `status`, and give it a value with `Status.show`. */
export const statusField = <S extends Schema.Codec<unknown, unknown>>(
  field: StatusField<S>
): StatusField<S> => field

/** The fields of all features. */
export const statusFieldsOf = (
  features: ReadonlyArray<{ readonly status?: ReadonlyArray<StatusField> }>
): ReadonlyArray<StatusField> => [...new Set(features.flatMap(({ status = [] }) => status))]
