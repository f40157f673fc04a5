import type { ClusterLeader, Election, LeaderLease, LeaderNote } from "@coterie/election"
import { Context, type Effect, type Layer, type Scope } from "effect"

import type { AgentFailed } from "../../AgentFailed.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import type { ClusterServices } from "../../peers/PeerNetwork.ts"
import type { StateDisks } from "./stateDisks.ts"

/** A value of `election.strategy`. */
export interface ElectionStrategy<Config = RuntimeConfig> {
  layer(config: Config): Layer.Layer<Election, AgentFailed, ClusterServices>
  /** Where the leader keeps operators' drains, pins and pauses. Without it, the agents accept none. */
  note?(config: Config): Layer.Layer<LeaderNote, AgentFailed, Election | ClusterServices>
  /** A further register of the same kind, for a feature's documents and scheduled jobs. */
  namedNote?(config: Config, name: string): Layer.Layer<LeaderNote, AgentFailed, Election | ClusterServices>
}

/** Tells which agent leads, and runs work on that agent. With `election.strategy: none`, its `election` is undefined. */
export class AgentElection extends Context.Service<
  AgentElection,
  {
    readonly election: Election["Service"] | undefined
    /** Explains and transfers leadership from any node, by asking the leader. */
    readonly clusterLeader: ClusterLeader | undefined
    /** For how many ms this node has known no leader; 0 while it knows one. */
    readonly leaderlessMillis: Effect.Effect<number>
    /** The strategy's replicated register, not yet started. */
    readonly note: Layer.Layer<LeaderNote, AgentFailed, ClusterServices> | undefined
    /** Further registers, if the strategy has any. Each voter must start each of them, and each leader must open it. */
    readonly namedNotes?:
      | {
          layer(name: string): Layer.Layer<LeaderNote, AgentFailed, ClusterServices>
          /** The voters get no new majority until this is true of the leader's term. */
          areOpenIn(term: number): boolean
        }
      | undefined
    /** Defined if the agents keep their votes and registers on their own disks. */
    readonly stateDisks?: StateDisks | undefined
    /**
     * Runs the task whenever this agent leads, until it returns or the scope closes. The task may require
     * `LeaderLease`. A defect is logged, and the task restarts after 1 s. After a restart, it first waits until the
     * agent has met the other members. Without an election, every agent runs it, with no fencing token.
     */
    whileLeading(task: Effect.Effect<void, never, LeaderLease>): Effect.Effect<void, never, Scope.Scope>
  }
>()("@coterie/node-agent/runtime/election/AgentElection") {}
