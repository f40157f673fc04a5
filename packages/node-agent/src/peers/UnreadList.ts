import { Schema } from "effect"

/** A list that agents of 2.0 require, but don't read. Send it empty for as long as they may be peers. */
export const UnreadList = Schema.optionalKey(Schema.Array(Schema.String))
