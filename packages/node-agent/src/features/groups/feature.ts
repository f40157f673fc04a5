/**
 * This feature shows the leaders of an engine's consensus groups, keeps their history, and transfers leadership on
 * request.
 */
import type { ConsensusGroups } from "@coterie/election"
import type { Layer } from "effect"

import type { AgentFailed } from "../../AgentFailed.ts"
import { enginesWithGroups } from "../../engines/builtIn.ts"
import { engineKindsOf } from "../../engines/Engines.ts"
import { defineFeature } from "../../Feature.ts"
import type { ClusterServices } from "../../peers/PeerNetwork.ts"
import {
  engineCommand,
  groupLeaderCommand,
  groupsCommand,
  historyCommand,
  pinGroupCommand,
  unpinGroupCommand
} from "./commands.ts"
import { backendStatus } from "./status.ts"

/** The services that a program may give to the feature `groups` in code. */
export interface GroupsParts {
  /** The groups of the engines, instead of `backend` and `backends`. */
  readonly consensusGroups?: Layer.Layer<ConsensusGroups, AgentFailed, ClusterServices>
}

/**
 * Adds the engines rqlite, etcd and NATS, and `coterie engine`, `groups` and `history`. Needs `drain`; provides
 * `Groups`.
 */
export const groups = defineFeature({
  name: "groups",
  engines: enginesWithGroups,
  commands: [groupsCommand, historyCommand],
  commandsFor: (features) => [groupLeaderCommand(features), engineCommand(engineKindsOf(features))],
  subcommands: { pin: [pinGroupCommand], unpin: [unpinGroupCommand] },
  status: [backendStatus],
  rules: async () => [
    ...(await import("./core/agentRules.ts")).agentRules,
    (await import("./core/discoveryRules.ts")).skippedRecords
  ],
  tables: async (features) => (await import("./tables.ts")).groupsTables(engineKindsOf(features)),
  parts: ["consensusGroups"],
  layer: async (config, parts: GroupsParts) => (await import("./layer.ts")).groupsLayer(config, parts.consensusGroups)
})
