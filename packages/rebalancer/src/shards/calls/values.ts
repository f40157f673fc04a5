/**
 * Questions, answers and errors as they travel. Every call copies them this way, also within one process.
 *
 * The format is V8's, that of `structuredClone`. A small value that JSON keeps exactly goes as JSON, which is several
 * times as fast.
 */
import { inspect } from "node:util"
import { deserialize, serialize } from "node:v8"

import { Predicate } from "effect"

/** JSON text, or the bytes of `v8.serialize`. */
export type Encoded = string | Uint8Array

/** 16 MiB, and room for the format's own bytes around a value of that size. */
const encodedBytesMax = 16 * 1024 * 1024 + 4096

/** The size up to which JSON is tried: a character counts 1, a value `valueSize`. It also ends the search in a cycle. */
const smallSize = 16_384
const valueSize = 32

/** Encodes a value. Throws when it cannot be copied, or is too large. */
export const encodeValue = (value: unknown): Encoded => {
  if (roomAfter(value, smallSize) >= 0) return JSON.stringify(value)
  const bytes = serialize(value)
  if (bytes.length <= encodedBytesMax) return bytes
  throw new RangeError(`it has ${bytes.length} bytes, and the limit is 16 MiB`)
}

/** Decodes a value. Throws on bytes of a V8 with a newer format. */
export const decodeValue = (encoded: Encoded): unknown =>
  // Typed arrays in the result are views of the input, which must therefore be shared with nothing.
  typeof encoded === "string" ? JSON.parse(encoded) : deserialize(new Uint8Array(encoded))

/** A copy of a value as if it had travelled. Throws as `encodeValue` does. */
export const copyValue = (value: unknown): unknown =>
  roomAfter(value, smallSize) >= 0 ? copyJson(value) : decodeValue(encodeValue(value))

const copyJson = (value: unknown): unknown => {
  if (typeof value !== "object" || value === null) return value
  if (Array.isArray(value)) return value.map(copyJson)
  const copy: Record<string, unknown> = { ...value }
  for (const key in copy) if (typeof copy[key] === "object") copy[key] = copyJson(copy[key])
  return copy
}

/** The room that is left after a value. Negative when it is too large, or JSON would change it. */
const roomAfter = (value: unknown, room: number): number => {
  const left = room - valueSize
  if (typeof value === "string") return left - value.length
  if (typeof value === "number") return Number.isFinite(value) && !Object.is(value, -0) ? left : -1
  if (typeof value === "boolean" || value === null) return left
  return typeof value === "object" && left >= 0 ? roomAfterMembers(value, left) : -1
}

const roomAfterMembers = (value: object, room: number): number => {
  let left = room
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype === Array.prototype && Array.isArray(value)) {
    for (let index = 0; index < value.length && left >= 0; index++) left = roomAfter(value[index], left)
    return left
  }
  if (prototype !== Object.prototype) return -1
  for (const key in value) {
    left = roomAfter(Reflect.get(value, key), left - key.length)
    if (left < 0) break
  }
  return left
}

/** Copied from an error even where they are inherited or not enumerable. */
const errorFields = ["name", "message", "stack", "cause", "_tag", "code", "data"]

/** An error's message and stack are cut to this many characters. */
const errorTextMax = 65_536

/** Encodes what a handler threw. Never throws: fields that cannot be sent, or no longer fit, are left out. */
export const encodeThrown = (thrown: unknown): Encoded => {
  try {
    if (!Predicate.isError(thrown)) return encodeValue({ value: thrown })
    const fields: Array<[string, unknown]> = []
    for (const name of new Set([...errorFields, ...Object.keys(thrown)])) {
      const value: unknown = Reflect.get(thrown, name)
      const isText = (name === "message" || name === "stack") && typeof value === "string"
      const field: [string, unknown] = [name, isText ? value.slice(0, errorTextMax) : value]
      if (value !== undefined && canEncode({ fields: [...fields, field] })) fields.push(field)
    }
    return encodeValue({ fields })
  } catch {
    return encodeValue({ fields: [["message", describeThrown(thrown)]] })
  }
}

/** What a handler threw. An error becomes an `Error` with the same name, message, stack and fields. */
export const decodeThrown = (encoded: Encoded): unknown => {
  const decoded = decodeValue(encoded)
  if (Predicate.hasProperty(decoded, "value")) return decoded.value
  const error = new Error()
  const fields: ReadonlyArray<[string, unknown]> =
    Predicate.hasProperty(decoded, "fields") && Array.isArray(decoded.fields) ? decoded.fields : []
  for (const [name, value] of fields) {
    const enumerable = !["message", "stack", "cause"].includes(name)
    Object.defineProperty(error, name, { value, enumerable, writable: true, configurable: true })
  }
  return error
}

const canEncode = (value: unknown): boolean => {
  try {
    encodeValue(value)
    return true
  } catch {
    return false
  }
}

const descriptionLengthMax = 200

/** Anything thrown, in one line of at most 200 characters. Never throws. */
export const describeThrown = (thrown: unknown): string => {
  try {
    const text = Predicate.isError(thrown)
      ? [thrown.name, thrown.message].filter(Boolean).join(": ")
      : typeof thrown === "string"
        ? thrown
        : inspect(thrown, { breakLength: Infinity, depth: 1 })
    return text.slice(0, descriptionLengthMax).split("\n", 1)[0] ?? ""
  } catch {
    return "an error that cannot be described"
  }
}
