/** A configuration that a program gives as an object. It reads no file, so it needs no parser. */
import { Effect, type Schema } from "effect"

import { type ConfigInvalid, invalid } from "./ConfigInvalid.ts"
import { asWritten } from "./sources/configInput.ts"
import { decodeConfig } from "./sources/decodeConfig.ts"
import { emptyTree } from "./sources/SourceTree.ts"

export const configFromCode = <Config>(
  schema: Schema.Codec<Config, unknown>,
  input: object
): Effect.Effect<Config, ConfigInvalid> =>
  Effect.fromResult(decodeConfig(schema, { ...emptyTree(), value: asWritten(schema, input) })).pipe(
    Effect.catch(invalid)
  )
