/** The configuration of an agent with all built-in features. */
import type { Effect, FileSystem } from "effect"

import { configFromCode } from "../src/config/configFromCode.ts"
import type { ConfigInvalid } from "../src/config/ConfigInvalid.ts"
import { type ConfigSources, type LoadedConfig, readConfig } from "../src/config/loadConfig.ts"
import type { ConfigInput } from "../src/config/sources/configInput.ts"
import { builtInFeatures } from "../src/features/builtIn.ts"
import { type ConfigSchema, configSchema } from "../src/runtime/configSchema.ts"

/** Configuration of an agent, defaults filled in. */
export const AgentConfig: ConfigSchema<(typeof builtInFeatures)[number]> = configSchema(builtInFeatures)
/** Configuration of an agent, defaults filled in. */
export type AgentConfig = typeof AgentConfig.Type

/** Reads and checks a configuration. Fails with `ConfigInvalid`. */
export const loadConfig = (
  sources: ConfigSources
): Effect.Effect<LoadedConfig<AgentConfig>, ConfigInvalid, FileSystem.FileSystem> => readConfig(AgentConfig, sources)

/**
 * Checks a configuration that is given in code, written as in YAML; a time may also be any `Duration.Input`. Fills in
 * defaults. Fails with `ConfigInvalid`.
 */
export const configFrom = (input: ConfigInput<typeof AgentConfig>): Effect.Effect<AgentConfig, ConfigInvalid> =>
  configFromCode(AgentConfig, input)
