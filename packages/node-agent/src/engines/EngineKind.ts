/** The port of an engine: all that the agent and its commands know about one value of `backend.kind`. */
import type { ConsensusGroups, EngineReading, Finding, GroupMembers } from "@coterie/election"
import type { RuleInfo } from "@coterie/election/rules"
import { assertKnown } from "@coterie/membership/internal/options"
import type { Duration, Effect, Layer, Schema, Scope } from "effect"

import type { AgentFailed } from "../AgentFailed.ts"
import type { Paint } from "../cli/print/output.ts"
import type { ClusterServices } from "../peers/PeerNetwork.ts"
import type { Rearrange } from "./core/sharedFacts.ts"
import type { EngineAddress } from "./EngineAddress.ts"
import type { EngineHosting } from "./EngineHosting.ts"
import type { PrimariesOffer } from "./EnginePrimaries.ts"
import type { EngineSession } from "./EngineSession.ts"

/** Why a session is opened. */
export interface OpenOptions {
  /** Set by `check` and `init`, which read the engine once and then close the session: how long one request may take. */
  readonly lookTimeout?: Duration.Duration | undefined
  /** Returns the groups that the feature `replicas` has found on this node, each with the URL of its replica. */
  readonly localGroups?: (() => ReadonlyArray<{ readonly name: string; readonly url: string }>) | undefined
}

/** An engine's own field of `/v1/store`, which `coterie engine` prints in place of the list of members. */
export interface StoreField<S extends Schema.Codec<unknown, unknown> = Schema.Codec<unknown, unknown>> {
  readonly name: string
  readonly schema: S
  /** `findings` are those of the same report. */
  lines(value: S["Type"], paint: Paint, findings?: ReadonlyArray<Finding>): ReadonlyArray<string>
}

/** What an engine knows without a network. */
export interface EngineRules {
  /** For `coterie explain`, and to check the codes that are muted. */
  readonly rules: ReadonlyArray<RuleInfo>
  /** Makes the reading from what `inspect` gave to `onAnswers`. Without it, `check --save` keeps the finished reading. */
  readonly judge?: ((answers: unknown) => Effect.Effect<EngineReading, Schema.SchemaError>) | undefined
  /** The session's `rearrange`, for a recording. */
  readonly rearrange?: Rearrange | undefined
}

/** A kind of engine declares its keys in `backend`, and how to open it. */
export interface EngineKind<Keys extends Schema.Struct.Fields = Schema.Struct.Fields, Values = object> {
  /** Its keys in the section `backend`. */
  readonly keys: Keys
  /** Its name in sentences, such as "NATS". Default: its `backend.kind`. */
  readonly title?: string
  /** The keys that a reload may change, such as `password`. The agent then opens the engine again. */
  readonly reloadable?: ReadonlyArray<string>
  /** Rules that relate several of its keys. With `findsGroups`, a feature supplies `localGroups`. */
  check?(engine: Values, agent?: { readonly findsGroups: boolean }): ReadonlyArray<Schema.FilterIssue>
  /** How `coterie check` and `init` recognize the engine at an address. Without it, they refuse the engine. */
  readonly address?: EngineAddress<Values>
  /**
   * Loads its `rules`, for `coterie explain` and `diagnosis.ignore`. With a `judge`, `check --save` keeps the engine's
   * raw answers.
   */
  readonly diagnosis?: Effect.Effect<EngineRules>
  /**
   * Opens a session until the scope closes. It must succeed while the engine is down. `key` is the path of its section,
   * for `AgentFailed`.
   */
  open?(engine: Values, key: string, options: OpenOptions): Effect.Effect<EngineSession, AgentFailed, Scope.Scope>
  /** Instead of `open`: a layer of `ConsensusGroups`, for an engine that has only a driver. */
  groups?(engine: Values, key: string): Layer.Layer<ConsensusGroups, AgentFailed, ClusterServices>
  /**
   * A layer of `GroupMembers`, which changes the members of its groups. It is built only for `decommission` and
   * `replicas`.
   */
  members?(engine: Values, key: string, options?: OpenOptions): Layer.Layer<GroupMembers, AgentFailed, ClusterServices>
  /** For built-in engines: how the feature `processHost` runs its replicas. */
  readonly hosting?: EngineHosting<Values>
  /**
   * For built-in engines: offers the primaries for placement. Default: with `choosesSuccessor` in `handOver`, they are
   * placed by `rank`.
   */
  readonly primaries?: PrimariesOffer
  /** Whether each of its groups serves every key, so that `SHOW ROUTING` lists them. */
  readonly isUnsharded?: boolean
  /** Whether the engine hides its replicas' addresses, so that `locality.probe: tcp` cannot work. */
  readonly hidesReplicaAddresses?: boolean
  /** Loads its field of `/v1/store`. A feature gives the value in `storeFields` of `Groups`. */
  readonly storeField?: () => Promise<StoreField>
}

/** Declares a kind of engine. Its functions get the values of its keys typed. */
export const defineEngine = <Keys extends Schema.Struct.Fields>(
  kind: EngineKind<Keys, Schema.Struct.Type<NoInfer<Keys>>>
): EngineKind<Keys, Schema.Struct.Type<Keys>> => {
  assertKnown("defineEngine", engineFields, kind)
  return kind
}

const engineFields =
  "keys title reloadable check address diagnosis open groups members hosting primaries isUnsharded hidesReplicaAddresses storeField".split(
    " "
  )
