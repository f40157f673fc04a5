/**
 * Builds the schema of an agent's configuration from the runtime's keys and those of its features. Files, variables and
 * code all decode through it.
 */
import { nearestWord } from "@coterie/membership/internal/core/nearestWord"
import { Record, Schema, SchemaAST, type Types } from "effect"

import { crossFieldProblems } from "../config/checks/crossFieldProblems.ts"
import { section, withDefault } from "../config/configValues.ts"
import {
  clusterKeys,
  diagnosisKeys,
  electionKeys,
  processKeys,
  type RuntimeConfig,
  strategyKey
} from "../config/runtimeConfig.ts"
import { backendKeys } from "../config/sections/backendSchema.ts"
import { maySet } from "../config/sources/decodeConfig.ts"
import { codecsAt, hasRedacted, keysAt } from "../config/sources/schemaKeys.ts"
import { featureFailure } from "../core/featureFailure.ts"
import { tableOf } from "../core/featureTable.ts"
import type { Engines } from "../engines/Engines.ts"
import type { Feature, TypesOf } from "../Feature.ts"

type Defaulted<S extends Schema.Top> = ReturnType<typeof withDefault<S>>

type Merged<Union> = Types.UnionToIntersection<Union>

type Strategy<F> = "voters" | "none" | TypesOf<F>["strategy"]

type SectionsOf<F> = Merged<TypesOf<F>["keys"]> & {
  readonly diagnosis: typeof diagnosisKeys
  readonly election: typeof electionKeys & {
    readonly strategy: Defaulted<Schema.Codec<Strategy<F>>>
  }
}

type KeysByKind<Kinds> = {
  readonly [Kind in keyof Kinds]: Kinds[Kind] extends {
    readonly keys: infer Keys extends Schema.Struct.Fields
  }
    ? Keys
    : never
}

type SchemasOf<All> = {
  readonly [Name in keyof All]: Defaulted<Schema.Struct<Extract<All[Name], Schema.Struct.Fields>>>
}

export type ConfigSchema<F> = Schema.Struct<
  typeof clusterKeys &
    SchemasOf<SectionsOf<F>> &
    ReturnType<typeof backendKeys<KeysByKind<Merged<TypesOf<F>["kinds"]>>>> &
    typeof processKeys
>

export type ConfigOf<F> = ConfigSchema<F>["Type"]

/** `Schema.Redacted` decodes only a value that is wrapped already, which no file or variable can hold. */
const writable = (keys: Schema.Struct.Fields): Schema.Struct.Fields =>
  Record.map(keys, (key) => (hasRedacted(SchemaAST.toEncoded(key.ast)) ? Schema.toCodecJson(key) : key))

/** A misspelt key would show only at a reload, as a change that needs a restart. */
const assertReloadable = (owner: string, reloadable: ReadonlyArray<string>, own: Schema.Top): void => {
  for (const key of reloadable) {
    const path = key.split(".")
    const depth = path.findIndex((_, index) => codecsAt(own, path.slice(0, index + 1)).length === 0)
    if (depth < 0) continue
    const known = keysAt(own, path.slice(0, depth))
    const meant = nearestWord(path[depth] ?? "", known)
    const remedy =
      meant === undefined ? "list only keys that it declares" : `did you mean ${path.with(depth, meant).join(".")}?`
    throw new Error(`${owner} lists "${key}" in reloadable, but has no such key; ${remedy}`)
  }
}

const checkOf = (feature: Feature, config: RuntimeConfig, engines: Engines["Service"]) => {
  try {
    return feature.check?.(config, engines) ?? []
  } catch (thrown) {
    return [featureFailure(feature.name, "failed to check the configuration", thrown).message]
  }
}

/** Throws if two features claim the same key, kind of engine or strategy, or if a key in `reloadable` is unknown. */
export function configSchema<const List extends readonly [Feature, ...Array<Feature>]>(
  features: List
): ConfigSchema<List[number]>
export function configSchema(features: ReadonlyArray<Feature>): Schema.Codec<RuntimeConfig, unknown>
export function configSchema(features: ReadonlyArray<Feature>): Schema.Top {
  const engines = tableOf(features, "backend.kind", (feature) => feature.engines)
  for (const { config = {}, name, reloadable } of features)
    if (reloadable !== undefined)
      assertReloadable(`the feature ${name}`, reloadable, Schema.Struct(Record.map(config, Schema.Struct)))
  for (const [name, { keys, reloadable = [] }] of Object.entries(engines))
    assertReloadable(`the engine ${name}`, reloadable, Schema.Struct(keys))
  const strategies = Object.keys(tableOf(features, "election.strategy", (feature) => feature.elections))
  const findsGroups = (options: SchemaAST.ParseOptions) =>
    features.some(({ findsGroups: finds = false }) =>
      typeof finds === "boolean" ? finds : maySet(options, finds.ifSet)
    )
  const backends = backendKeys(
    Record.map(engines, ({ keys }) => writable(keys)),
    (engine, options) => engines[engine.kind]?.check?.(engine, { findsGroups: findsGroups(options) }) ?? [],
    Record.map(engines, ({ title }) => title)
  )
  const reserved = { ...clusterKeys, ...backends, ...processKeys }
  const election = { strategy: strategyKey(strategies), ...electionKeys }
  const owners: ReadonlyArray<Feature> = [
    { name: "the runtime", config: { election, diagnosis: diagnosisKeys } },
    ...features
  ]
  const names = new Set(owners.flatMap(({ config = {} }) => Object.keys(config)))
  const sections = [...names].map((name) => {
    if (name in reserved) throw new Error(`the section ${name} belongs to the runtime; choose another name`)
    const keys = tableOf(owners, name, ({ config }) => config?.[name])
    return [name, withDefault(section(writable(keys)), {}, `The keys of \`${name}\`.`)] as const
  })
  const check = (config: RuntimeConfig) => [
    ...crossFieldProblems(config),
    ...features.flatMap((feature) => checkOf(feature, config, engines))
  ]
  const schema: Schema.Top = section({
    ...clusterKeys,
    ...Object.fromEntries(sections),
    ...backends,
    ...processKeys
  })
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the keys are data here; `ConfigSchema` has their types
  return (schema as Schema.Codec<RuntimeConfig, unknown>).check(Schema.makeFilter(check))
}
