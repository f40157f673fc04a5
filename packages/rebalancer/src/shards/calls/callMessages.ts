/** A call as JSON, for `PeerCalls`. Its reply is a frame, so values and outcomes are the same as over a stream. */
import type { NodeId } from "@coterie/membership"
import { Option, Schema } from "effect"

import { type Attempt, type NoAnswer, type Reply } from "./Attempt.ts"
import { readContext, writeContext } from "./callContext.ts"
import { addFrame, type Batch, readFrame, writeBatch } from "./frames.ts"
import { decodeValue, hasNotes, isJson, withoutJsonNotes } from "./values.ts"

const Request = Schema.Struct({
  name: Schema.String,
  shard: Schema.Int,
  key: Schema.String,
  /** The question, if it is JSON. */
  question: Schema.optionalKey(Schema.Json),
  /** Else its bytes, in base64. */
  encoded: Schema.optionalKey(Schema.String),
  waitMillis: Schema.Finite,
  /** The label and the span. */
  context: Schema.optionalKey(Schema.Array(Schema.Json))
})

const Response = Schema.TaggedStruct("Frame", { base64: Schema.String })
type Response = typeof Response.Type

const decodeRequest = Schema.decodeUnknownOption(Request)
const decodeResponse = Schema.decodeUnknownSync(Response)
const fitsJson = (value: unknown): value is Schema.Json => isJson(value)

export const writeRequest = (attempt: Attempt): Schema.Json => {
  const { key, name, question, shard, waitMillis } = attempt
  const context = writeContext(attempt)
  const value = decodeValue(question)
  const head = { name, shard, key, waitMillis, ...(context.length > 0 && { context }) }
  if (fitsJson(value) && !hasNotes(question)) return { ...head, question: value }
  return { ...head, encoded: Buffer.from(withoutJsonNotes(question)).toString("base64") }
}

/** The attempt in a message; undefined when it has none. */
export const readRequest = (from: NodeId, payload: Schema.Json): Attempt | undefined => {
  const request = Option.getOrUndefined(decodeRequest(payload))
  if (request === undefined) return undefined
  const { context = [], encoded, key, name, question = null, shard, waitMillis } = request
  const value = encoded === undefined ? JSON.stringify(question) : Buffer.from(encoded, "base64")
  return { name, shard, key, from, question: value, waitMillis, ...readContext(context, 0) }
}

export const writeResponse = (reply: Reply): Response => {
  const batch: Batch = { parts: [], bytesMax: 0 }
  addFrame(batch, { _tag: "Reply", id: 0, reply })
  return { _tag: "Frame", base64: writeBatch(batch).toString("base64") }
}

/** The reply in the message that answers an attempt. */
export const readResponse = (payload: Schema.Json): Reply => {
  try {
    const frame = readFrame(Buffer.from(decodeResponse(payload).base64, "base64"), 0)
    return frame?._tag === "Reply" ? frame.reply : unreadable
  } catch {
    return unreadable
  }
}

const unreadable: NoAnswer = {
  _tag: "Unknown",
  code: "invalidAnswer",
  detail: "its owner's reply is unreadable"
}
