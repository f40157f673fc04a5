/**
 * The messages of a connection for calls, and their bytes.
 *
 * A frame is the length of its head (4 bytes), the length of its value (4), the value's format (1), the head, and the
 * value. The head is a JSON array that begins with the kind of message. Readers skip kinds that they don't know, and
 * further elements of a head.
 *
 * A call's label and span follow the eighth element of its head, which is null unless the call is a channel.
 */
import { Schema } from "effect"

import { ShardCallFailed } from "../model/ShardCallFailed.ts"
import type { Attempt, NoAnswer, Reply } from "./Attempt.ts"
import { readContext, writeContext } from "./callContext.ts"
import type { ChannelKind, ChannelMessage } from "./Channel.ts"
import type { Encoded } from "./values.ts"

/** One message. The caller numbers its calls. */
export type Frame =
  | {
      readonly _tag: "Call"
      readonly id: number
      readonly attempt: Attempt
      readonly kind?: ChannelKind | undefined
    }
  /** The owner has taken a call with a `kind`. Until the reply, both ends may send messages. */
  | { readonly _tag: "Opened"; readonly id: number }
  | { readonly _tag: "Message"; readonly id: number; readonly message: ChannelMessage }
  /** The caller has given up. */
  | { readonly _tag: "Cancel"; readonly id: number }
  | { readonly _tag: "Reply"; readonly id: number; readonly reply: Reply }
  /** The call did not run: this connection was opened under a key that its shards no longer use. */
  | { readonly _tag: "Reconnect"; readonly id: number }
  /** The owner's first message, and the caller's before its first call. */
  | { readonly _tag: "Hello" }
  /** The owner's last message: calls without a reply did not run. */
  | { readonly _tag: "Goodbye" }
  /** Sent every second by both ends. */
  | { readonly _tag: "Ping" }

/** A peer of 2.0 sends notes as JSON only after a `Hello` with this version. */
const version = 2

/** Bytes before the head. */
export const prefixBytes = 9

const format = { json: 0, v8: 1 }

/** Frames that wait to be written. */
export interface Batch {
  /** Head and value of each frame, in turn. */
  readonly parts: Array<Encoded>
  /** Upper limit of their size: a UTF-16 unit takes up to 3 bytes. */
  bytesMax: number
}

export const addFrame = (batch: Batch, frame: Frame): void => {
  const head = JSON.stringify(headOf(frame))
  const value = valueOf(frame)
  batch.parts.push(head, value)
  batch.bytesMax += prefixBytes + 3 * head.length + (typeof value === "string" ? 3 : 1) * value.length
}

const headOf = (frame: Frame): ReadonlyArray<Schema.Json> => {
  if (frame._tag === "Call") {
    const { from, key, name, shard, waitMillis } = frame.attempt
    const head = ["Call", frame.id, name, shard, key, from, waitMillis]
    const context = writeContext(frame.attempt)
    return frame.kind === undefined && context.length === 0 ? head : [...head, frame.kind ?? null, ...context]
  }
  if (frame._tag === "Hello") return [frame._tag, version]
  if (frame._tag === "Message") {
    const { id, message } = frame
    return message._tag === "Credit" ? [message._tag, id, message.bytes] : [message._tag, id]
  }
  if (frame._tag !== "Reply") return "id" in frame ? [frame._tag, frame.id] : [frame._tag]
  const { id, reply } = frame
  return "value" in reply ? [reply._tag, id] : [reply._tag, id, reply.code, reply.detail]
}

const valueOf = (frame: Frame): Encoded => {
  if (frame._tag === "Call") return frame.attempt.question
  if (frame._tag === "Message") return "value" in frame.message ? frame.message.value : ""
  return frame._tag === "Reply" && "value" in frame.reply ? frame.reply.value : ""
}

/** The bytes of a batch. */
export const writeBatch = ({ bytesMax, parts }: Batch): Buffer => {
  const bytes = Buffer.allocUnsafe(bytesMax)
  let offset = 0
  for (let index = 0; index < parts.length; index += 2) {
    const value = parts[index + 1] ?? ""
    const headBytes = writePart(bytes, offset + prefixBytes, parts[index] ?? "")
    const valueBytes = writePart(bytes, offset + prefixBytes + headBytes, value)
    bytes.writeUInt32BE(headBytes, offset)
    bytes.writeUInt32BE(valueBytes, offset + 4)
    bytes[offset + 8] = typeof value === "string" ? format.json : format.v8
    offset += prefixBytes + headBytes + valueBytes
  }
  return bytes.subarray(0, offset)
}

const writePart = (bytes: Buffer, offset: number, part: Encoded): number => {
  if (typeof part === "string") return bytes.write(part, offset)
  bytes.set(part, offset)
  return part.length
}

/** The size of the frame at this offset, of which `prefixBytes` must be there. */
export const frameBytes = (bytes: Buffer, offset: number): number =>
  prefixBytes + bytes.readUInt32BE(offset) + bytes.readUInt32BE(offset + 4)

/** Reads the complete frame at this offset; undefined for an unknown kind. Throws when it is malformed. */
export const readFrame = (bytes: Buffer, offset: number): Frame | undefined => {
  const valueStart = offset + prefixBytes + bytes.readUInt32BE(offset)
  const end = valueStart + bytes.readUInt32BE(offset + 4)
  const head: unknown = JSON.parse(bytes.toString("utf8", offset + prefixBytes, valueStart))
  if (!Array.isArray(head)) throw new TypeError("the head of a frame is not an array")
  const isJson = bytes[offset + 8] === format.json
  return frameOf(head, isJson ? bytes.toString("utf8", valueStart, end) : bytes.subarray(valueStart, end))
}

const frameOf = (head: ReadonlyArray<unknown>, value: Encoded): Frame | undefined => {
  const [kind, id] = head
  switch (kind) {
    case "Call":
      return { _tag: "Call", id: number(id), attempt: attemptOf(head, value), kind: channelKind(head[7]) }
    case "Answered":
    case "Threw":
      return { _tag: "Reply", id: number(id), reply: { _tag: kind, value } }
    case "Retry":
    case "NotRun":
    case "Unknown":
      return {
        _tag: "Reply",
        id: number(id),
        reply: { _tag: kind, code: code(head[2]), detail: text(head[3]) }
      }
    case "Opened":
    case "Cancel":
    case "Reconnect":
      return { _tag: kind, id: number(id) }
    case "Hello":
    case "Goodbye":
    case "Ping":
      return { _tag: kind }
    default: {
      const message = messageOf(head, value)
      return message && { _tag: "Message", id: number(id), message }
    }
  }
}

const messageOf = (head: ReadonlyArray<unknown>, value: Encoded): ChannelMessage | undefined => {
  const [kind] = head
  // A copy: bytes that wait for a slow reader must not keep the whole chunk that they came in.
  if (kind === "Data" || kind === "Position")
    return { _tag: kind, value: typeof value === "string" ? value : new Uint8Array(value) }
  if (kind === "Credit") return { _tag: kind, bytes: number(head[2]) }
  return kind === "End" ? { _tag: kind } : undefined
}

const channelKind = (value: unknown): ChannelKind | undefined => {
  if (value === undefined || value === null) return undefined
  if (value === "stream" || value === "connection") return value
  throw new TypeError("the head of a frame has an unknown kind of channel")
}

const attemptOf = (head: ReadonlyArray<unknown>, question: Encoded): Attempt => {
  const { label, span } = readContext(head, 8)
  return {
    name: text(head[2]),
    shard: number(head[3]),
    key: text(head[4]),
    from: text(head[5]),
    waitMillis: number(head[6]),
    question,
    label,
    span
  }
}

const text = (value: unknown): string => {
  if (typeof value === "string") return value
  throw new TypeError("the head of a frame lacks a string")
}

const number = (value: unknown): number => {
  if (typeof value === "number") return value
  throw new TypeError("the head of a frame lacks a number")
}

const code: (value: unknown) => NoAnswer["code"] = Schema.decodeUnknownSync(ShardCallFailed.fields.code.schema)
