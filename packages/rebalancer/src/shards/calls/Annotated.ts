/**
 * A message of a kind of shards, with the notes that its receiver needs to restore it exactly (`kinds/exactForm.ts`).
 *
 * Only kinds read notes. Every other receiver gets the value alone. A caller whose request is `Annotated` gets its
 * reply, its items and its handler's error as `Annotated` too.
 */
import type { StandardSchemaV1 } from "effect/StandardSchema"

export class Annotated {
  readonly value: unknown
  /** Undefined if the value needs none, or if its sender writes none. */
  readonly notes: unknown
  /** True if its sender has found that JSON keeps the value, which saves a second walk. */
  readonly isJson: boolean

  constructor(value: unknown, notes?: unknown, isJson = false) {
    this.value = value
    this.notes = notes
    this.isJson = isJson
  }
}

/** The `vendor` of the Standard Schemas that take an `Annotated`. */
export const kindVendor = "@coterie/rebalancer/ShardKind"

export const readsNotes = (schema: StandardSchemaV1 | undefined): boolean => schema?.["~standard"].vendor === kindVendor
