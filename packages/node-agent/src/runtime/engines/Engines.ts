/** The table of engines, by `backend.kind`. */
import type { ConsensusGroups, GroupMembers } from "@coterie/election"
import { Context, type Layer, type Schema } from "effect"

import type { AgentFailed } from "../../AgentFailed.ts"
import type { ClusterServices } from "../cluster/startCluster.ts"

/** A kind of engine: its keys in `backend`, and its driver. */
export interface EngineKind<Keys extends Schema.Struct.Fields = Schema.Struct.Fields, Values = object> {
  readonly keys: Keys
  /** Those of its keys that a reload may change, such as `password`. The agent then builds the drivers anew. */
  readonly reloadable?: ReadonlyArray<string>
  /** Rules that relate several of its keys. */
  check?(engine: Values): ReadonlyArray<Schema.FilterIssue>
  /** The driver of its consensus groups, if it has any. `key` is the path of its section, for `AgentFailed`. */
  groups?(engine: Values, key: string): Layer.Layer<ConsensusGroups, AgentFailed, ClusterServices>
  /** The driver that changes the members of those groups; built only with `decommission.enabled`. */
  members?(engine: Values, key: string): Layer.Layer<GroupMembers, AgentFailed, ClusterServices>
}

/** Declares a kind of engine. Its functions get the values of its keys typed. */
export const defineEngine = <Keys extends Schema.Struct.Fields>(
  kind: EngineKind<Keys, Schema.Struct.Type<NoInfer<Keys>>>
): EngineKind<Keys, Schema.Struct.Type<Keys>> => kind

/** The kinds of engine that this agent's features bring. */
export class Engines extends Context.Service<Engines, Readonly<Record<string, EngineKind>>>()(
  "@coterie/node-agent/runtime/engines/Engines"
) {}
