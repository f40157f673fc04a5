/**
 * A read and its reply as they travel. They go the way of calls, under a name of their own: a process of an earlier
 * release knows no such shards and refuses, so a read never reaches a handler that writes.
 */
import { Data, Schema } from "effect"

import { Annotated } from "../calls/Annotated.ts"
import { ShardReadFailed } from "../model/ShardRead.ts"

/** The name under which the shards of this name take reads. No shards can be called so. */
export const readsOf = (name: string): string => `${name}/read`

/** What a copy is asked. `stalenessMillis` is null for any age. `notes` are those of an `Annotated`. */
export const ReadRequest = Schema.Struct({
  question: Schema.Unknown,
  notes: Schema.optionalKey(Schema.Unknown),
  stalenessMillis: Schema.NullOr(Schema.Finite),
  after: Schema.NullOr(Schema.Finite)
})
/** What a copy is asked. */
export type ReadRequest = typeof ReadRequest.Type

/** Why a copy gives no answer. */
export const ReadRefusal = Schema.Struct({ code: ShardReadFailed.fields.code, detail: Schema.String })
export type ReadRefusal = typeof ReadRefusal.Type

/** What the `read` of a kind throws if its request or its response does not fit. */
export class ReadRefused extends Data.Error<{ readonly refusal: ReadRefusal }> {}

/** The notes of a request or a response, as fields of its message. */
export const notesOf = (message: unknown): { readonly notes?: unknown } =>
  message instanceof Annotated && message.notes !== undefined ? { notes: message.notes } : {}

export const withoutNotes = (message: unknown): unknown => (message instanceof Annotated ? message.value : message)

/** What a copy replies, unless its `read` throws. */
export const ReadReply = Schema.Union([
  Schema.Struct({
    answer: Schema.Unknown,
    notes: Schema.optionalKey(Schema.Unknown),
    position: Schema.Finite,
    age: Schema.Finite,
    servedBy: Schema.String
  }),
  ReadRefusal
])
export type ReadReply = typeof ReadReply.Type
