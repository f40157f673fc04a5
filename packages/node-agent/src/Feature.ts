/**
 * The interface between the agent's runtime and everything that plugs into it. docs/developers/custom-agent.md shows
 * how to write a feature.
 */
import type { RuleInfo } from "@coterie/election/rules"
import type { Reachability } from "@coterie/membership"
import { assertKnown } from "@coterie/membership/internal/options"
import type { Layer, Schema } from "effect"
import type { Command } from "effect/cli"

import type { AgentFailed } from "./AgentFailed.ts"
import type { Routes } from "./api/Routes.ts"
import type { CurrentConfig } from "./config/CurrentConfig.ts"
import type { ConfigWith, RuntimeConfig, Sections } from "./config/runtimeConfig.ts"
import type { EngineHealth } from "./engines/EngineHealth.ts"
import type { EngineKind } from "./engines/EngineKind.ts"
import type { Engines } from "./engines/Engines.ts"
import type { Health } from "./Health.ts"
import type { ClusterServices, PeerNetwork } from "./peers/PeerNetwork.ts"
import type { AgentElection, ElectionStrategy } from "./runtime/election/AgentElection.ts"
import type { OpenEngines } from "./runtime/engines/OpenEngines.ts"
import type { EventKind } from "./runtime/events/AgentEvent.ts"
import type { EventLog } from "./runtime/events/EventLog.ts"
import type { Status } from "./runtime/status/Status.ts"
import type { StatusField } from "./runtime/status/StatusField.ts"
import type { FeatureTables } from "./tables/Table.ts"

/** A feature declares what it adds to the agent. Only `name` is required. */
export interface Feature {
  /** The name of the feature, which must be unique in an agent. */
  readonly name: string
  /**
   * Its configuration keys, by section. They work in the file, in `COTERIE_` variables, and in `config check` and
   * `config show`.
   */
  readonly config?: Sections
  /** Checks rules that relate several keys, once each key is valid. Returns `{ path, issue }` for each broken rule. */
  check?(config: RuntimeConfig, engines: Engines["Service"]): ReadonlyArray<Schema.FilterIssue>
  /** Sentences for `config check` about a valid configuration that leaves something unprotected. */
  notices?(config: RuntimeConfig, engines: Engines["Service"]): Promise<ReadonlyArray<string>>
  /**
   * The keys or sections that a reload may change, such as `locality.mode`. The layer applies them with `onReload`.
   * Other keys need a restart.
   */
  readonly reloadable?: ReadonlyArray<string>
  /** Further values of `backend.kind`. */
  readonly engines?: Readonly<Record<string, EngineKind>>
  /**
   * The feature tells the engine which groups this node has, so `backend` needs no `url`. With `ifSet`, it does so only
   * if that key is set.
   */
  readonly findsGroups?: boolean | { readonly ifSet: string }
  /** Further values of `election.strategy`. */
  readonly elections?: Readonly<Record<string, ElectionStrategy>>
  /**
   * Commands of `effect/cli`. They reach the agent with `askAgent`, and `printReport` gives them `--json`. A command
   * replaces an earlier one of the same name.
   */
  readonly commands?: ReadonlyArray<Command.Command.Any>
  /** Returns further commands, which depend on all features of the agent. */
  commandsFor?(features: ReadonlyArray<Feature>): ReadonlyArray<Command.Command.Any>
  /** Additions to commands that several features share, such as `{ why: [...] }`. */
  readonly subcommands?: Readonly<Record<string, ReadonlyArray<Command.Command.Any>>>
  /** Its fields of `/v1/status`. `statusField` makes each field, with its line in `coterie status`. */
  readonly status?: ReadonlyArray<StatusField>
  /**
   * Loads the rules of the findings that it gives to `reportFindings` of `Status`, for `coterie explain` and
   * `diagnosis.ignore`.
   */
  readonly rules?: () => Promise<ReadonlyArray<RuleInfo>>
  /** Loads its own kinds of event, each with a `schema` and a `describe`. For plain text, record a `notice` instead. */
  readonly events?: () => Promise<ReadonlyArray<EventKind>>
  /** Loads its tables for `coterie sql`. */
  readonly tables?: (features: ReadonlyArray<Feature>) => Promise<FeatureTables>
  /** The names of the `parts` that its `layer` reads. The agent refuses a part that no feature names. */
  readonly parts?: ReadonlyArray<string>
  /** Returns what runs in the agent. It may be `async`: `import()` large code here, so that commands start fast. */
  layer?(config: RuntimeConfig, parts: object): FeatureLayer<never, unknown>
}

/** The services that the runtime gives to every feature. */
export type Runtime =
  | AgentElection
  | CurrentConfig
  | EngineHealth
  | Engines
  | EventLog
  | ClusterServices
  | Health
  | OpenEngines
  | PeerNetwork
  | Reachability
  | Routes
  | Status

type FeatureLayer<Provides, Needs> =
  | Layer.Layer<Provides, AgentFailed, Needs>
  | Promise<Layer.Layer<Provides, AgentFailed, Needs>>

/** A feature whose keys and services are known to the type checker. */
export interface TypedFeature<
  Keys extends Sections,
  Kinds,
  Strategy extends string,
  Provides,
  Needs,
  Parts
> extends Omit<Feature, "check" | "config" | "elections" | "engines" | "layer" | "notices"> {
  readonly config?: Keys
  check?(config: ConfigWith<NoInfer<Keys>>, engines: Engines["Service"]): ReadonlyArray<Schema.FilterIssue>
  notices?(config: ConfigWith<NoInfer<Keys>>, engines: Engines["Service"]): Promise<ReadonlyArray<string>>
  readonly engines?: Kinds
  readonly elections?: Readonly<Record<Strategy, ElectionStrategy<ConfigWith<NoInfer<Keys>>>>>
  layer?(config: ConfigWith<NoInfer<Keys>>, parts: Parts): FeatureLayer<Provides, Needs>
}

// oxlint-disable-next-line typescript/no-generated-empty-object-type -- a table without entries
type NoEntries = Record<never, never>

/**
 * Declares a feature. Its functions get the configuration with its own keys typed.
 *
 * @example
 *   import { AgentElection, defineFeature } from "@coterie/node-agent/compose"
 *   import { Effect, Layer } from "effect"
 *
 *   const report = Effect.log("reporting").pipe(Effect.delay("1 hour"), Effect.forever)
 *
 *   export const reports = defineFeature({
 *     name: "reports",
 *     layer: () => Layer.effectDiscard(AgentElection.use((election) => election.whileLeading(report)))
 *   })
 */
export const defineFeature = <
  Keys extends Sections = NoEntries,
  Kinds extends Readonly<Record<string, EngineKind>> = NoEntries,
  Strategy extends string = never,
  Provides = never,
  Needs = never,
  Parts extends object = object
>(
  feature: TypedFeature<Keys, Kinds, Strategy, Provides, Needs, Parts>
): TypedFeature<Keys, Kinds, Strategy, Provides, Needs, Parts> => {
  assertKnown("defineFeature", featureFields, feature)
  return feature
}

const featureFields =
  "name config check notices reloadable engines findsGroups elections commands commandsFor subcommands status rules events tables parts layer".split(
    " "
  )

/** The type arguments of a feature, by name; distributes over a union. */
export type TypesOf<F> =
  F extends TypedFeature<infer Keys, infer Kinds, infer Strategy, infer Provides, infer Needs, infer Parts>
    ? { keys: Keys; kinds: Kinds; strategy: Strategy; provides: Provides; needs: Needs; parts: Parts }
    : never
