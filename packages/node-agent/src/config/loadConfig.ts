/**
 * The configuration of a process: file, then environment variables over it, then the secrets that it points to.
 *
 * Either all of it is right, or everything that is wrong is reported at once, each with its place.
 */
import { dirname } from "node:path"

import { Effect, Result, type Schema } from "effect"

import { ConfigInvalid, invalid } from "./ConfigInvalid.ts"
import { fillRequiredSecrets, readNamedFiles } from "./files/namedFiles.ts"
import { readBounded } from "./files/readBounded.ts"
import type { RuntimeConfig } from "./runtimeConfig.ts"
import { decodeConfig } from "./sources/decodeConfig.ts"
import { overrideFromEnvironment } from "./sources/environment.ts"
import { type ConfigProblem, emptyTree, type Origin, type SourceTree } from "./sources/SourceTree.ts"
import { readYaml } from "./sources/yamlDocument.ts"

const fileBytesMax = 256 * 1024

/** A valid configuration, and where each of its values was written. */
export interface LoadedConfig<Config> {
  readonly config: Config
  /** By `pathKey`; a value without an entry is a default. */
  readonly origins: ReadonlyMap<string, Origin>
}

export interface ConfigSources {
  /** The YAML or JSON file; without one everything comes from the environment. */
  readonly file: string | undefined
  readonly environment: Readonly<Record<string, string | undefined>>
}

/** Reads and checks a configuration. Fails with `ConfigInvalid`. */
export const readConfig = Effect.fn("loadConfig")(function* <Config extends RuntimeConfig>(
  schema: Schema.Codec<Config, unknown>,
  { environment, file }: ConfigSources
) {
  const { problems, tree } = file === undefined ? { tree: emptyTree(), problems: [] } : yield* readFile(schema, file)
  const overrides = overrideFromEnvironment(schema, tree, environment)
  const folder = file === undefined ? "." : dirname(file)
  // A file that cannot be read says nothing about its keys: only its own problems help.
  const decoded = problems.length === 0 ? yield* decodeWithSecrets(schema, tree, folder) : Result.fail([])
  if (Result.isFailure(decoded) || overrides.length > 0)
    return yield* invalid([
      ...(file === undefined && tree.value["cluster"] === undefined ? [noFile] : []),
      ...problems,
      ...overrides,
      ...(Result.isFailure(decoded) ? decoded.failure : [])
    ])
  const { origins } = tree
  const config = yield* readNamedFiles(decoded.success, { schema, origins, written: tree.value, folder })
  return { config, origins } satisfies LoadedConfig<Config>
})

/** Tries without the secrets first, because a union may have a member that takes only the file. */
const decodeWithSecrets = <Config>(schema: Schema.Codec<Config, unknown>, tree: SourceTree, folder: string) => {
  const decoded = decodeConfig(schema, tree)
  return Result.isSuccess(decoded)
    ? Effect.succeed(decoded)
    : Effect.map(fillRequiredSecrets(schema, tree, folder), () => decodeConfig(schema, tree))
}

/** Comes first where even the one key that is required is missing: the file was forgotten. */
const noFile: ConfigProblem = {
  origin: undefined,
  path: [],
  message: "no configuration file was read; name one with -c FILE"
}

const readFile = Effect.fnUntraced(function* (schema: Schema.Top, file: string) {
  const text = yield* readBounded(file, fileBytesMax).pipe(
    Effect.mapError((detail) => new ConfigInvalid({ problems: [`${file}: ${detail}`] }))
  )
  return readYaml(text, (line, column) => ({ _tag: "File", file, line, column }), schema)
})
