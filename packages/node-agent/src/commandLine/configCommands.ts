/** Commands about configuration files. They contact no agent. */
import { isLoopback } from "@coterie/membership/internal/hostPort"
import { Console, Effect, Schema } from "effect"

import { configFailure } from "../cli/exit.ts"
import { Json } from "../cli/options.ts"
import { note, printReport } from "../cli/print/output.ts"
import { tableLines } from "../cli/print/table.ts"
import { secretFileNotices } from "../config/checks/secretFileNotices.ts"
import { describeConfig } from "../config/describeConfig.ts"
import { jsonSchemaText } from "../config/jsonSchema.ts"
import { type ConfigSources, type LoadedConfig, readConfig } from "../config/loadConfig.ts"
import type { RuntimeConfig } from "../config/runtimeConfig.ts"
import { manyVotersNotice, noVoteNotice } from "../config/voters.ts"
import type { Feature } from "../Feature.ts"
import { configSchema } from "../runtime/configSchema.ts"

const CheckReport = Schema.Struct({
  schema: Schema.Literal("config-check/v1"),
  ok: Schema.Boolean,
  problems: Schema.Array(Schema.String),
  /** What is allowed and may not be meant. */
  notices: Schema.optional(Schema.Array(Schema.String))
})

const ConfigReport = Schema.Struct({
  schema: Schema.Literal("config/v1"),
  values: Schema.Array(Schema.Struct({ path: Schema.String, value: Schema.Json, origin: Schema.String }))
})

/** `coterie config check`: lists everything that is wrong and ends with exit code 9, or says that nothing is. */
export const checkConfig = Effect.fnUntraced(function* (features: ReadonlyArray<Feature>, sources: ConfigSources) {
  const schema = configSchema(features)
  const { notices, problems } = yield* readConfig(schema, sources).pipe(
    Effect.flatMap((loaded) => noticesOf(features, schema, loaded)),
    Effect.map((notices) => ({ problems: [], notices })),
    Effect.catch((error) => Effect.succeed({ problems: error.problems, notices: [] }))
  )
  const ok = problems.length === 0
  const report = { schema: "config-check/v1", ok, problems } as const
  if (yield* Json) yield* printReport(CheckReport, notices.length === 0 ? report : { ...report, notices }, () => [])
  else if (ok) yield* note(["the configuration is valid", ...notices].join("\n"))
  if (!ok) return yield* configFailure(problems)
})

const noticesOf = Effect.fnUntraced(function* (
  features: ReadonlyArray<Feature>,
  schema: Schema.Codec<RuntimeConfig, unknown>,
  loaded: LoadedConfig<RuntimeConfig>
) {
  const onVoters = [noVoteNotice(loaded.config), manyVotersNotice(loaded.config)]
  const engines = Object.fromEntries(features.flatMap((feature) => Object.entries(feature.engines ?? {})))
  const ofFeatures = yield* Effect.promise(() =>
    Promise.all(features.map(async (feature) => (await feature.notices?.(loaded.config, engines)) ?? []))
  )
  return [
    ...[...onVoters, hostsNotice(loaded.config)].filter((notice) => notice !== undefined),
    ...ofFeatures.flat(),
    ...(yield* secretFileNotices(schema, loaded))
  ]
})

const hostsNotice = ({ api }: RuntimeConfig): string | undefined =>
  isLoopback(api.ops.host) || api.tokens_file !== undefined || api.hosts !== undefined
    ? undefined
    : "the API responds only under an address, localhost or this node's advertised name; list its other names in api.hosts"

/** `coterie config show`: every value and where it was written, secrets as `***`. */
export const showConfig = Effect.fnUntraced(function* (features: ReadonlyArray<Feature>, sources: ConfigSources) {
  const schema = configSchema(features)
  const loaded = yield* readConfig(schema, sources).pipe(Effect.catch(({ problems }) => configFailure(problems)))
  const described = describeConfig(schema, loaded)
  const values = yield* Effect.orDie(
    Effect.forEach(described, ({ value, ...rest }) =>
      Effect.map(Schema.decodeUnknownEffect(Schema.Json)(value), (json) => ({ ...rest, value: json }))
    )
  )
  yield* printReport(ConfigReport, { schema: "config/v1", values }, (paint) =>
    tableLines(
      ["KEY", "VALUE", "FROM"].map(paint.strong),
      described.map(({ origin, path, value }) => [path, textOf(value), origin])
    )
  )
})

const textOf = (value: unknown): string => (typeof value === "string" ? value : JSON.stringify(value))

/** `coterie config schema` */
export const showSchema = (features: ReadonlyArray<Feature>) =>
  Console.log(jsonSchemaText(configSchema(features)).trimEnd())
