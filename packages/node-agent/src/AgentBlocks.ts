/**
 * The services of the built-in features in one record, for programs that embed `Agent.layer`. Nothing in the agent
 * reads it.
 */
import type { ClusterLeader, ConsensusGroups, Election } from "@coterie/election"
import type { LeaderLocality } from "@coterie/locality"
import type { ClusterKeyring, Membership, Reachability, Swim } from "@coterie/membership"
import type { Decisions, Rebalancer, ShardDirectory } from "@coterie/rebalancer"
import { Context, type Effect } from "effect"

import type { AgentConfig } from "./AgentConfig.ts"
import type { Routes } from "./api/Routes.ts"
import type { BuiltInEvent } from "./compat/AgentApi.ts"
import type { SlotBalance } from "./compat/SlotBalance.ts"
import type { Workloads } from "./features/drain/Workloads.ts"
import type { LeaderHistory } from "./features/groups/history/LeaderHistory.ts"
import type { GroupObserver } from "./features/groups/observe/GroupObserver.ts"
import type { Events } from "./runtime/events/EventLog.ts"

/** Holds the running services of one node. A service that is off is undefined. */
export class AgentBlocks extends Context.Service<
  AgentBlocks,
  {
    readonly config: AgentConfig
    readonly membership: Membership["Service"]
    /** SWIM's additional operations. Present with `membership.mode: swim`. */
    readonly swim: Swim["Service"] | undefined
    /** Which members answer this node's calls. */
    readonly reachability: Reachability["Service"]
    /** The keys of SWIM. Present unless it runs in plaintext. */
    readonly keyring: ClusterKeyring | undefined
    readonly election: Election["Service"] | undefined
    /** Explains and transfers leadership from any node, by asking the leader. Present if `election` is. */
    readonly clusterLeader: ClusterLeader | undefined
    /** For how many ms this node has known no leader of the agents; 0 while it knows one. */
    readonly leaderlessMillis?: Effect.Effect<number>
    /** Operators' overrides (drains, pins, pauses); undefined if this node does not apply overrides. */
    readonly decisions?: Decisions["Service"] | undefined
    readonly consensusGroups: ConsensusGroups["Service"] | undefined
    /** What all agents see of the engine's groups. */
    readonly store?: GroupObserver
    /** Past leaders of the engine's groups and of the agents, and why they changed. */
    readonly history?: LeaderHistory
    readonly locality: LeaderLocality["Service"] | undefined
    readonly rebalancer: Rebalancer["Service"] | undefined
    /** The slots of a Valkey Cluster. Present with a backend of that kind. */
    readonly balance?: SlotBalance | undefined
    /** How fast drained nodes empty. */
    readonly drains?: { readonly note: Workloads["Service"]["eta"] }
    /** Where the shards of users' processes are. Present with an election that has fencing tokens. */
    readonly shards?: ShardDirectory["Service"] | undefined
    /** The routes that the agent serves, for a further `ApiServer.layer`. */
    readonly routes?: Routes["Service"] | undefined
    /** This node's event log. */
    readonly events: Events<typeof BuiltInEvent.Type>
  }
>()("@coterie/node-agent/AgentBlocks") {}
