/** A configuration as a flat table of settings, so that two can be compared key by key. */
import { Effect, Equal, Predicate, Redacted, type Schema } from "effect"

import { readArmoured } from "../../config/files/readArmoured.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { withoutSecrets } from "../../config/secrets.ts"
import { fileContentAt, mayHoldSecretsAt } from "../../config/sources/schemaKeys.ts"
import type { Path } from "../../config/sources/SourceTree.ts"

interface Setting {
  readonly value: unknown
  /** As it is written in YAML; a secret is `***`. */
  readonly shown: string
  /** The text of the certificate or key that it names. */
  readonly contents?: Redacted.Redacted
}

/** By key, such as `locality.mode` or `backends.0.password`. */
export type Settings = ReadonlyMap<string, Setting>

/**
 * A key whose value differs. `from` and `to` are absent where it is not set, and equal where a secret or the contents
 * of a file differ.
 */
export interface Change {
  readonly key: string
  readonly from?: string | undefined
  readonly to?: string | undefined
}

/** Reads the engines' PEM files too: a renewed certificate changes no value of the configuration. */
export const settingsOf = Effect.fnUntraced(function* (
  schema: Schema.Codec<RuntimeConfig, unknown>,
  config: RuntimeConfig
) {
  const settings = new Map<string, Setting>()
  for (const { path, shown, value } of leaves(withoutSecrets(schema, config), config, [])) {
    const key = path.join(".")
    const setting = { value, shown: Array.isArray(value) && mayHoldSecretsAt(schema, path) ? "***" : shown }
    const isPem = /^backends?\./.test(key) && fileContentAt(schema, path) === "pem"
    const text = isPem ? yield* Effect.orElseSucceed(readArmoured(setting.shown), () => "") : undefined
    settings.set(key, text === undefined ? setting : { ...setting, contents: Redacted.make(text) })
  }
  return settings
})

/** A list is one setting, except the list of engines. */
const leaves = (written: unknown, value: unknown, path: Path): Array<Setting & { readonly path: Path }> => {
  if (Array.isArray(written) && Array.isArray(value) && path.join(".") === "backends")
    return written.flatMap((engine, index) => leaves(engine, value[index], [...path, index]))
  if (Predicate.isObject(written) && Predicate.isObject(value))
    return Object.keys(written).flatMap((key) => leaves(written[key], value[key], [...path, key]))
  return [{ path, value, shown: typeof written === "string" ? written : JSON.stringify(written) }]
}

/** The keys that were set, unset or changed. */
export const changesBetween = (before: Settings, after: Settings): ReadonlyArray<Change> =>
  [...new Set([...after.keys(), ...before.keys()])]
    .filter((key) => !Equal.equals(before.get(key), after.get(key)))
    .map((key) => ({ key, from: before.get(key)?.shown, to: after.get(key)?.shown }))

/** Whether the key is this one, or lies in this section. */
export const isWithin = (key: string, section: string): boolean => key === section || key.startsWith(`${section}.`)
