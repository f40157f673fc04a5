/** A configuration as text: each value with where it came from, secrets as `***`. */
import { dirname, resolve, sep } from "node:path"

import type { Schema } from "effect"

import type { LoadedConfig } from "./loadConfig.ts"
import { withoutSecrets } from "./secrets.ts"
import { formatOrigin, originOf, type Origin, type Path, pathKey } from "./sources/SourceTree.ts"

export interface DescribedValue {
  /** Keys joined by dots, such as "membership.interval". */
  readonly path: string
  /** As it would be written in YAML; a secret is `***`. */
  readonly value: unknown
  /** "default", `file:line:column`, or the name of an environment variable. */
  readonly origin: string
}

/** Every value in the order of the schema; keys that are not set and have no default are left out. */
export const describeConfig = <Config>(
  schema: Schema.Codec<Config, unknown>,
  { config, origins }: LoadedConfig<Config>
): ReadonlyArray<DescribedValue> =>
  leaves(withoutSecrets(schema, config), []).map(({ path, value }) => {
    const origin = ownOrigin(origins, path)
    return {
      path: path.map(String).join("."),
      value,
      origin: origin === undefined ? "default" : formatOrigin(origin)
    }
  })

/** The values that are not defaults, as text. Paths in the directory of `file` are relative to it again. */
export const writtenValues = <Config>(
  schema: Schema.Codec<Config, unknown>,
  loaded: LoadedConfig<Config>,
  file = "."
): ReadonlyMap<string, string> => {
  const folder = resolve(dirname(file)) + sep
  const written = describeConfig(schema, loaded).filter(
    ({ origin, value }) => origin !== "default" && typeof value !== "object"
  )
  return new Map(
    written.map(({ path, value }) => {
      const text = String(value)
      return [path, text.startsWith(folder) ? text.slice(folder.length) : text]
    })
  )
}

/**
 * Where the value itself was written: a variable sets all that is below its key, a line of a file only its own value. A
 * secret out of a file of its own has the place that names that file.
 */
const ownOrigin = (origins: ReadonlyMap<string, Origin>, path: Path): Origin | undefined => {
  const nearest = originOf(origins, path)
  if (nearest?._tag === "Environment") return nearest
  const key = path.findLastIndex((segment) => typeof segment === "string")
  const fileKey = [...path.slice(0, key), `${String(path[key])}_file`]
  return origins.get(pathKey(path)) ?? origins.get(pathKey(fileKey))
}

const leaves = (value: unknown, path: Path): ReadonlyArray<{ readonly path: Path; readonly value: unknown }> => {
  if (typeof value !== "object" || value === null) return [{ path, value }]
  const entries = Array.isArray(value)
    ? value.map((inner: unknown, index): readonly [PropertyKey, unknown] => [index, inner])
    : Object.entries(value)
  return entries.length === 0 ? [{ path, value }] : entries.flatMap(([key, inner]) => leaves(inner, [...path, key]))
}
