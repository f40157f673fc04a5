/**
 * How a kind's schemas turn its values into those that calls copy, and back.
 *
 * A value travels in its schema's encoded form, so a `Date` or a `bigint` arrives as such at a process that has no
 * schema. But an `Option` or a `Duration` is an instance of a class in that form too, and would not survive the copy. A
 * value that contains one travels in the schema's JSON form instead. The receiver accepts both.
 */
import { types } from "node:util"

import { Function, Result, Schema } from "effect"

import { describeThrown } from "../calls/values.ts"

/** The type of a message that no schema checks. */
export interface Unchecked<A> {
  readonly _tag: "Unchecked"
  /** Only its type counts. */
  readonly type?: A
}

/** A message's schema, or only its type. */
export type MessageType<A> = Schema.Codec<A, unknown> | Unchecked<A>

/** Both functions throw if the value does not fit. */
export interface MessageCodec {
  readonly encode: (value: unknown) => unknown
  readonly decode: (sent: unknown) => unknown
}

/** The codec of a message without a schema. */
export const unchanged: MessageCodec = { encode: Function.identity, decode: Function.identity }

export const messageCodec = (type: MessageType<unknown> | undefined): MessageCodec => {
  if (type === undefined || !("ast" in type)) return unchanged
  const json = Schema.toCodecJson(type)
  const encode = Schema.encodeSync(type)
  const decode = Schema.decodeResult(type)
  const encodeJson = Schema.encodeResult(json)
  const decodeJson = Schema.decodeUnknownResult(json)
  return {
    encode: (value) => {
      const encoded = encode(value)
      return survivesCopy(encoded, new Set()) ? encoded : Result.getOrElse(encodeJson(value), () => encoded)
    },
    decode: (sent) => {
      const decoded = decode(sent)
      if (Result.isSuccess(decoded)) return decoded.success
      return Result.getOrThrowWith(decodeJson(sent), () => decoded.failure)
    }
  }
}

const survivesCopy = (value: unknown, seen: Set<object>): boolean => {
  if (typeof value !== "object" || value === null) return typeof value !== "symbol"
  if (seen.has(value)) return true
  seen.add(value)
  const prototype: unknown = Object.getPrototypeOf(value)
  if (Array.isArray(value) || prototype === Object.prototype || prototype === null)
    return Object.values(value).every((member) => survivesCopy(member, seen))
  if (types.isMap(value) || types.isSet(value)) return [...value].every((member) => survivesCopy(member, seen))
  return types.isDate(value) || types.isRegExp(value) || ArrayBuffer.isView(value)
}

/** What a codec threw, in one line. A schema's message has the path of the wrong field in its second line. */
export const describeMismatch = (thrown: unknown): string =>
  describeThrown(Schema.isSchemaError(thrown) ? thrown.message.replaceAll(/\s*\n\s*/g, " ") : thrown)
