/**
 * Questions, answers and errors as they travel. Every call copies them this way, also within one process.
 *
 * The format is V8's, that of `structuredClone`. A small value that JSON keeps exactly goes as JSON, which is several
 * times as fast.
 *
 * The notes of an `Annotated` follow its value. In JSON they are a second line. In V8's format they are where V8 does
 * not look for more: the bytes of the value, those of the notes, the length of the notes (4 bytes), and `notesMark`.
 *
 * V8 drops the fields of an error. A value with errors is therefore followed in the same way by a second copy, which
 * has those fields beside it, and by `errorsMark`. A reader that does not know the mark takes the first copy.
 */
import { inspect } from "node:util"
import { deserialize, serialize } from "node:v8"

import { Predicate } from "effect"

import { Annotated } from "./Annotated.ts"
import { checkCopy, errorFields, type ErrorFields } from "./checkCopy.ts"

/** JSON text, or the bytes of `v8.serialize`. */
export type Encoded = string | Uint8Array

/** 16 MiB, and room for the format's own bytes around a value of that size. */
export const encodedBytesMax = 16 * 1024 * 1024 + 4096

/** The sizes up to which JSON is tried, without notes and with them. A character counts 1, a value `valueSize`. */
const smallSize = 16_384
const largeSize = 64 * 1024 * 1024
const valueSize = 32

/** V8's format is faster for a longer string. */
const stringLengthMax = 65_536

/** Ends the search in a cycle. */
const depthMax = 512

/** Whether a value can go as JSON, which must keep it exactly. */
export const isJson = (value: unknown): boolean => roomAfter(value, largeSize) >= 0

/** Whether JSON keeps a value that has no members, whatever its size. */
export const isJsonPrimitive = (value: unknown): boolean =>
  typeof value === "number"
    ? Number.isFinite(value) && !Object.is(value, -0)
    : typeof value === "string" || typeof value === "boolean" || value === null

const notesMark = Buffer.from("\0coterie:notes:1")
const errorsMark = Buffer.from("\0coterie:errors:1")

/** Encodes a value. Throws when it cannot be copied, or is too large. */
export const encodeValue = (value: unknown): Encoded => {
  if (value instanceof Annotated && value.notes === undefined)
    return (value.isJson ? withinLimit(JSON.stringify(value.value)) : undefined) ?? encodeValue(value.value)
  if (roomAfter(value, smallSize) >= 0) return JSON.stringify(value)
  const encoded =
    value instanceof Annotated ? (stringifyWithNotes(value) ?? serializeWithNotes(value)) : serializeWhole(value)
  if (encoded.length <= encodedBytesMax) return encoded
  throw new RangeError(`it has ${encoded.length} bytes, and the limit is 16 MiB`)
}

const stringifyWithNotes = ({ notes, value }: Annotated): string | undefined =>
  isJson(value) && isJson(notes) ? withinLimit(`${JSON.stringify(value)}\n${JSON.stringify(notes)}`) : undefined

/** A character takes up to 3 bytes, in either format. */
const withinLimit = (text: string): string | undefined => (3 * text.length <= encodedBytesMax ? text : undefined)

/** The same value with its notes in V8's format, which is how a call carries them as a message. */
export const withoutJsonNotes = (encoded: Encoded): Encoded =>
  typeof encoded === "string" && hasNotes(encoded) ? serializeWithNotes(decodeAnnotated(encoded)) : encoded

const serializeWithNotes = ({ notes, value }: Annotated): Uint8Array =>
  append(serializeWhole(value), serializeWhole(notes), notesMark)

const serializeWhole = (value: unknown): Uint8Array => {
  const errors = checkCopy(value)
  return errors.length === 0 ? serialize(value) : append(serialize(value), serialize([value, errors]), errorsMark)
}

const deserializeWhole = (bytes: Uint8Array): unknown => {
  // Typed arrays in the result are views of the input, which must therefore be shared with nothing.
  if (!endsWith(bytes, errorsMark)) return deserialize(new Uint8Array(bytes))
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- Only `serializeWhole` writes the mark.
  const [value, errors] = deserialize(new Uint8Array(split(bytes, errorsMark)[1])) as [unknown, Array<ErrorFields>]
  for (const [error, fields] of errors)
    setFields(
      error,
      fields.filter(([name, field]) => Reflect.get(error, name) !== field)
    )
  return value
}

const append = (first: Uint8Array, second: Uint8Array, mark: Buffer): Uint8Array => {
  const length = Buffer.alloc(4)
  length.writeUInt32BE(second.length)
  return Buffer.concat([first, second, length, mark])
}

const endsWith = (bytes: Uint8Array, mark: Buffer): boolean =>
  bytes.at(-1) === mark.at(-1) && mark.equals(bytes.subarray(-mark.length))

/** The two parts that `append` has joined. */
const split = (bytes: Uint8Array, mark: Buffer): readonly [Uint8Array, Uint8Array] => {
  const end = bytes.length - mark.length - 4
  const start = end - Buffer.from(bytes.subarray(end)).readUInt32BE()
  return [bytes.subarray(0, start), bytes.subarray(start, end)]
}

/** Decodes a value, without its notes. Throws on bytes of a V8 with a newer format. */
export const decodeValue = (encoded: Encoded): unknown => {
  if (typeof encoded !== "string") return deserializeWhole(hasNotes(encoded) ? split(encoded, notesMark)[0] : encoded)
  const end = encoded.indexOf("\n")
  return JSON.parse(end < 0 ? encoded : encoded.slice(0, end))
}

export const hasNotes = (encoded: Encoded): boolean =>
  typeof encoded === "string" ? encoded.includes("\n") : endsWith(encoded, notesMark)

/** Decodes a value and its notes. */
export const decodeAnnotated = (encoded: Encoded): Annotated => {
  if (!hasNotes(encoded)) return new Annotated(decodeValue(encoded))
  if (typeof encoded === "string")
    return new Annotated(decodeValue(encoded), JSON.parse(encoded.slice(encoded.indexOf("\n"))))
  const [value, notes] = split(encoded, notesMark)
  return new Annotated(deserializeWhole(value), deserializeWhole(notes))
}

/** A copy of a value as if it had travelled. Throws as `encodeValue` does. */
export const copyValue = (value: unknown): unknown => {
  if (value instanceof Annotated)
    return new Annotated(copyValue(value.value), value.notes === undefined ? undefined : copyValue(value.notes))
  return roomAfter(value, smallSize) >= 0 ? copyJson(value) : decodeValue(encodeValue(value))
}

const copyJson = (value: unknown): unknown => {
  if (typeof value !== "object" || value === null) return value
  if (Array.isArray(value)) return value.map(copyJson)
  const copy: Record<string, unknown> = { ...value }
  for (const key in copy) if (typeof copy[key] === "object") copy[key] = copyJson(copy[key])
  return copy
}

/** The room that is left after a value. Negative when it is too large, or JSON would change it. */
const roomAfter = (value: unknown, room: number, depth = 0): number => {
  const left = room - valueSize
  if (typeof value === "string") return value.length > stringLengthMax ? -1 : left - value.length
  if (typeof value !== "object" || value === null) return isJsonPrimitive(value) ? left : -1
  return left >= 0 && depth < depthMax ? roomAfterMembers(value, left, depth + 1) : -1
}

const roomAfterMembers = (value: object, room: number, depth: number): number => {
  let left = room
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype === Array.prototype && Array.isArray(value)) {
    for (let index = 0; index < value.length && left >= 0; index++) left = roomAfter(value[index], left, depth)
    // JSON drops an array's other fields, such as those of a regular expression's match.
    return left >= 0 && Object.keys(value).length === value.length ? left : -1
  }
  if (prototype !== Object.prototype) return -1
  for (const key in value) {
    left = roomAfter(Reflect.get(value, key), left - key.length, depth)
    if (left < 0) break
  }
  return left
}

/** An error's message and stack are cut to this many characters. */
const errorTextMax = 65_536

/**
 * Encodes what a handler threw, with its notes. Never throws: fields that cannot be sent, or no longer fit, are left
 * out.
 */
export const encodeThrown = (given: unknown): Encoded => {
  const thrown = given instanceof Annotated ? given.value : given
  const notes = given instanceof Annotated ? { notes: given.notes } : {}
  try {
    if (!Predicate.isError(thrown)) return encodeValue({ value: thrown, ...notes })
    const fields: Array<[string, unknown]> = []
    for (const name of new Set([...errorFields, ...Object.keys(thrown)])) {
      const value: unknown = Reflect.get(thrown, name)
      const isText = (name === "message" || name === "stack") && typeof value === "string"
      const field: [string, unknown] = [name, isText ? value.slice(0, errorTextMax) : value]
      if (value !== undefined && canEncode({ fields: [...fields, field], ...notes })) fields.push(field)
    }
    return encodeValue({ fields, ...notes })
  } catch {
    return encodeValue({ fields: [["message", describeThrown(thrown)]], ...(canEncode(notes) && notes) })
  }
}

/** What a handler threw. An error becomes an `Error` with the same name, message, stack and fields. */
export const decodeThrown = (encoded: Encoded): unknown => thrownOf(decodeValue(encoded))

/** What a handler threw, and its notes. */
export const decodeAnnotatedThrown = (encoded: Encoded): Annotated => {
  const decoded = decodeValue(encoded)
  return new Annotated(thrownOf(decoded), Predicate.hasProperty(decoded, "notes") ? decoded.notes : undefined)
}

const thrownOf = (decoded: unknown): unknown => {
  if (Predicate.hasProperty(decoded, "value")) return decoded.value
  const fields: ErrorFields[1] =
    Predicate.hasProperty(decoded, "fields") && Array.isArray(decoded.fields) ? decoded.fields : []
  return setFields(new Error(), fields)
}

const setFields = (error: Error, fields: ErrorFields[1]): Error => {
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
