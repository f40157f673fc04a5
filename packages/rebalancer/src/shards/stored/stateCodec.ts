/** Turns an entity's state into the JSON text of its row, and back. */
import { Buffer } from "node:buffer"

import { Function, Result, Schema } from "effect"

import { keepUnknown } from "./core/unknownFields.ts"

/** A state does not fit its schema, or is too large. */
export class EntityStateInvalid extends Schema.TaggedError<EntityStateInvalid>()("EntityStateInvalid", {
  /** Names the field. */
  detail: Schema.String
}) {
  override get message(): string {
    return this.detail
  }
}

/** PostgreSQL's client reads no row of 16 MiB, so such a state could be written but never loaded. */
const bytesMax = 8 * 1024 * 1024

export interface Decoded<A> {
  readonly value: A
  /** The row's text. */
  readonly text: string
  /** The text without the fields that the schema does not know, if there are any. */
  readonly known: string | undefined
}

/** Both functions throw `EntityStateInvalid`. */
export interface StateCodec<A> {
  readonly decode: (text: string) => Decoded<A>
  /** Its `value` is what the next owner would read. It keeps the unknown fields of `before`. */
  readonly encode: (value: A, before?: Decoded<A>) => Decoded<A>
}

/** A caller sees only the start of the message, so the path of the field comes before the problem. */
const orInvalid = <A>(what: string, result: Result.Result<A, Schema.SchemaError>): A =>
  Result.getOrThrowWith(result, ({ message }) => {
    const path = /\n\s*(at \[.*)/.exec(message)?.[1]
    const [problem] = message.split("\n")
    return new EntityStateInvalid({
      detail: `the ${what} state does not fit its schema${path === undefined ? "" : ` ${path}`}: ${problem}`
    })
  })

const parse = (text: string): unknown =>
  Result.getOrThrowWith(
    Result.try((): unknown => JSON.parse(text)),
    () => new EntityStateInvalid({ detail: "the stored state is not JSON" })
  )

const make = <A>(schema: Schema.Codec<A, unknown>): StateCodec<A> => {
  const json = Schema.toCodecJson(schema)
  const fromJson = Schema.decodeUnknownResult(json)
  const toJson = Schema.encodeResult(json)
  const write = (what: string, value: A): string => JSON.stringify(orInvalid(what, toJson(value)))

  const decode = (text: string): Decoded<A> => {
    const value = orInvalid("stored", fromJson(parse(text)))
    const known = write("stored", value)
    return { value, text, known: known === text ? undefined : known }
  }
  /** A schema that migrates an old field has dropped it on purpose, and might prefer it to the new one. */
  const withUnknown = (next: Decoded<A>, before: Decoded<A> | undefined): Decoded<A> => {
    if (before?.known === undefined) return next
    const text = JSON.stringify(keepUnknown(parse(before.text), parse(before.known), parse(next.text)))
    const merged = Result.getOrUndefined(Result.try(() => decode(text)))
    return merged !== undefined && (merged.known ?? text) === write("new", next.value) ? merged : next
  }
  return {
    decode,
    encode: (value, before) => {
      const text = write("new", value)
      const next = withUnknown({ value: orInvalid("new", fromJson(parse(text))), text, known: undefined }, before)
      const bytes = Buffer.byteLength(next.text)
      if (bytes <= bytesMax) return next
      throw new EntityStateInvalid({ detail: `the new state has ${bytes} bytes of JSON, and the limit is 8 MiB` })
    }
  }
}

/** All entities of a kind share it. */
export const stateCodec: <A>(schema: Schema.Codec<A, unknown>) => StateCodec<A> = Function.memoize(make)
