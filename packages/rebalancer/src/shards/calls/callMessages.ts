/**
 * A call and its reply as JSON, for `PeerCalls`.
 *
 * Earlier releases know only JSON values, and three replies. A caller of this release adds `waitMillis`; an owner of
 * this release then replies with a frame, so values and outcomes between those two are the same as over a stream.
 */
import type { NodeId } from "@coterie/membership"
import { Option, Schema } from "effect"

import { type Attempt, type NoAnswer, notMine, type Reply } from "./Attempt.ts"
import { readContext, writeContext } from "./callContext.ts"
import { addFrame, type Batch, readFrame, writeBatch } from "./frames.ts"
import { decodeThrown, decodeValue, describeThrown, encodeValue, hasNotes } from "./values.ts"

const Request = Schema.Struct({
  name: Schema.String,
  shard: Schema.Int,
  key: Schema.String,
  /** The question, if it is JSON. */
  question: Schema.optionalKey(Schema.Json),
  /** Else its bytes, in base64. An earlier release misses `question`, and replies `NotMine`. */
  encoded: Schema.optionalKey(Schema.String),
  waitMillis: Schema.optionalKey(Schema.Finite),
  /** The label and the span, which earlier releases ignore. */
  context: Schema.optionalKey(Schema.Array(Schema.Json))
})

const Response = Schema.TaggedUnion({
  Answered: { answer: Schema.Json },
  NotMine: {},
  Broken: { detail: Schema.String },
  Frame: { base64: Schema.String }
})
type Response = typeof Response.Type

const decodeRequest = Schema.decodeUnknownOption(Request)
const decodeResponse = Schema.decodeUnknownSync(Response)
const isJson = Schema.is(Schema.Json)

/** How long the call of an earlier release waits for a handler: less than its default timeout, so that it asks again. */
const earlierWaitMillis = 4000

export const writeRequest = (attempt: Attempt): Schema.Json => {
  const { key, name, question, shard, waitMillis } = attempt
  const context = writeContext(attempt)
  const value = decodeValue(question)
  const head = { name, shard, key, waitMillis, ...(context.length > 0 && { context }) }
  if (isJson(value) && !hasNotes(question)) return { ...head, question: value }
  return { ...head, encoded: Buffer.from(question).toString("base64") }
}

/** The attempt in a message; undefined when it has none. */
export const readRequest = (
  from: NodeId,
  payload: Schema.Json
): { readonly attempt: Attempt; readonly readsFrames: boolean } | undefined => {
  const request = Option.getOrUndefined(decodeRequest(payload))
  if (request === undefined) return undefined
  const { context = [], encoded, key, name, question = null, shard, waitMillis } = request
  return {
    attempt: {
      name,
      shard,
      key,
      from,
      question: encoded === undefined ? JSON.stringify(question) : Buffer.from(encoded, "base64"),
      waitMillis: waitMillis ?? earlierWaitMillis,
      ...readContext(context, 0)
    },
    readsFrames: waitMillis !== undefined
  }
}

export const writeResponse = (reply: Reply, readsFrames: boolean): Response => {
  if (!readsFrames) return earlierResponse(reply)
  const batch: Batch = { parts: [], bytesMax: 0 }
  addFrame(batch, { _tag: "Reply", id: 0, reply })
  return { _tag: "Frame", base64: writeBatch(batch).toString("base64") }
}

const earlierResponse = (reply: Reply): Response => {
  switch (reply._tag) {
    case "Answered": {
      const answer = decodeValue(reply.value)
      return isJson(answer)
        ? { _tag: "Answered", answer }
        : {
            _tag: "Broken",
            detail: "the handler ran, but a caller of an earlier release accepts only JSON responses"
          }
    }
    case "Threw":
      return { _tag: "Broken", detail: `the handler crashed: ${describeThrown(decodeThrown(reply.value))}` }
    case "Unknown":
      return { _tag: "Broken", detail: reply.detail }
    case "NotRun":
    case "Retry":
      return { _tag: "NotMine" }
  }
}

/** The reply in the message that answers an attempt. */
export const readResponse = (payload: Schema.Json, { question }: Attempt): Reply => {
  try {
    return Response.match(decodeResponse(payload), {
      Answered: ({ answer }): Reply => ({ _tag: "Answered", value: encodeValue(answer) }),
      NotMine: () => (isJson(decodeValue(question)) ? notMine : onlyJson),
      Broken: ({ detail }): Reply => ({ _tag: "Unknown", code: "ownerLost", detail }),
      Frame: ({ base64 }) => {
        const frame = readFrame(Buffer.from(base64, "base64"), 0)
        return frame?._tag === "Reply" ? frame.reply : unreadable
      }
    })
  } catch {
    return unreadable
  }
}

const onlyJson: NoAnswer = {
  _tag: "NotRun",
  code: "invalidQuestion",
  detail: "its owner runs an earlier release, which accepts only JSON requests"
}
const unreadable: NoAnswer = {
  _tag: "Unknown",
  code: "invalidAnswer",
  detail: "its owner's reply is unreadable"
}
