/** The command line of a Go program, in the body of its `/debug/vars`. */
import { Effect, Schema } from "effect"

const Vars = Schema.fromJsonString(Schema.Struct({ cmdline: Schema.Array(Schema.String) }))

/** Its words. They may hold secrets, so keep only what `flagsIn` picks. */
export const decodeCommandLine = (body: string) =>
  Effect.map(Schema.decodeEffect(Vars)(body), ({ cmdline }) => cmdline)
