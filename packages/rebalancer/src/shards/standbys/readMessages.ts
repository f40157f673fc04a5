/**
 * A read and its reply as they travel. They go the way of calls, under a name of their own: a process of an earlier
 * release knows no such shards and refuses, so a read never reaches a handler that writes.
 */
import { Schema } from "effect"

import { ShardReadFailed } from "../model/ShardRead.ts"

/** The name under which the shards of this name take reads. No shards can be called so. */
export const readsOf = (name: string): string => `${name}/read`

/** What a copy is asked. `stalenessMillis` is null for any age. */
export const ReadRequest = Schema.Struct({
  question: Schema.Unknown,
  stalenessMillis: Schema.NullOr(Schema.Finite),
  after: Schema.NullOr(Schema.Finite)
})
/** What a copy is asked. */
export type ReadRequest = typeof ReadRequest.Type

/** Why a copy gives no answer. */
export const ReadRefusal = Schema.Struct({ code: ShardReadFailed.fields.code, detail: Schema.String })
export type ReadRefusal = typeof ReadRefusal.Type

/** What a copy replies, unless its `read` throws. */
export const ReadReply = Schema.Union([
  Schema.Struct({
    answer: Schema.Unknown,
    position: Schema.Finite,
    age: Schema.Finite,
    servedBy: Schema.String
  }),
  ReadRefusal
])
export type ReadReply = typeof ReadReply.Type
