/**
 * A later release may add fields to a stored record. This one must write them back, or a rolling upgrade would erase
 * them.
 */
import { Effect, Schema } from "effect"

const parse = Schema.decodeEffect(Schema.fromJsonString(Schema.Unknown))

/**
 * Checks the text against the schema, and keeps the fields that it does not know, at every depth. The schema must
 * transform nothing.
 */
export const decodeStored = <A>(schema: Schema.Codec<A>, text: string): Effect.Effect<A, Schema.SchemaError> =>
  Effect.flatMap(parse(text), (value) =>
    Schema.is(schema)(value) ? Effect.succeed(value) : Schema.decodeUnknownEffect(schema)(value)
  )
