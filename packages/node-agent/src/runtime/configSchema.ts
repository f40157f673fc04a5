/**
 * Builds the schema of an agent's configuration from the runtime's keys and those of its features. Files, variables and
 * code all decode through it.
 */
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
import { hasRedacted } from "../config/sources/schemaKeys.ts"
import { tableOf } from "../core/featureTable.ts"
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

/** Throws if two features claim the same key, kind of engine or strategy. */
export function configSchema<const List extends readonly [Feature, ...Array<Feature>]>(
  features: List
): ConfigSchema<List[number]>
export function configSchema(features: ReadonlyArray<Feature>): Schema.Codec<RuntimeConfig, unknown>
export function configSchema(features: ReadonlyArray<Feature>): Schema.Top {
  const engines = tableOf(features, "backend.kind", (feature) => feature.engines)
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
    ...features.flatMap((feature) => feature.check?.(config, engines) ?? [])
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
