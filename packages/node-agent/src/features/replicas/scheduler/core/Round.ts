/** One round of the coordinator: the cluster as it is, and the plan for it. */
import type { ReplicaMoveCause } from "@coterie/rebalancer/replicas"

import type { Overview } from "../../model/responses.ts"
import type { ClusterState } from "../../state/core/ClusterState.ts"
import { type CoordinatedGroup, sourceOf } from "../../state/core/groupStatus.ts"
import type { RoundTrips } from "./quorumTime.ts"

/** The cluster at one moment. */
export interface ClusterStatus extends ClusterState {
  readonly groups: ReadonlyMap<string, CoordinatedGroup>
  /** Moves whose first step is running, so that no report shows them yet. */
  readonly beginning: ReadonlyMap<string, PlannedMove>
  /** Absent without the feature `locality`. */
  readonly roundTrips?: RoundTrips | undefined
}

/** A move between nodes. For a dead voter, `from` is its node. */
export interface PlannedMove {
  readonly group: string
  readonly from?: string | undefined
  readonly to: string
  readonly cause: ReplicaMoveCause
}

/** At most one entry for each group, by its name. */
export interface ReplicaPlan {
  readonly moves: ReadonlyMap<string, PlannedMove>
  /** The node that should lose a surplus voter. */
  readonly drops: ReadonlyMap<string, string>
  /** Groups that need a new replica, and have no node for it. */
  readonly stranded: ReadonlySet<string>
  /** The node that a group must leave because its disk is nearly full. */
  readonly shed?: ReadonlyMap<string, string>
}

export interface Policy {
  readonly mode: "advise" | "act"
  readonly isPaused: boolean
  /** Why a stored intent cannot be decoded. No step is taken meanwhile. */
  readonly unreadable?: string | undefined
  readonly movesPerNode?: number | undefined
  readonly backpressureCpu: number
}

/** The result of the coordinator's last round. */
export interface Round {
  readonly coordinator: string
  /**
   * The voters of the agents' own election, and those that `recover-quorum` has dropped. A replaced or decommissioned
   * voter is left out.
   */
  readonly agentVoters: ReadonlyArray<string>
  readonly cluster: ClusterStatus
  readonly plan: ReplicaPlan
  readonly policy: Policy
  /** Why the host's `wanted` gave no complete list. */
  readonly wantedProblem: string | undefined
  /** By group, why its damaged voter could not be discarded. */
  readonly refusedRebuilds?: ReadonlyMap<string, string>
  /** In ms of the coordinator's monotonic clock. */
  readonly now: number
}

/** The plan is older than the steps that its round has started. */
export const plannedMoves = ({ cluster, plan }: Round): Overview["planned"] =>
  [...plan.moves.values()].filter(({ group }) => !cluster.beginning.has(group))

export const runningMoves = ({ now, cluster }: Round): Overview["moves"] =>
  [...cluster.groups.values()].flatMap(({ group, moves: [move], progress }) => {
    const beginning = cluster.beginning.get(group)
    if (move === undefined) return beginning ? [{ ...beginning, step: "beginning", ageMs: 0 }] : []
    return {
      group,
      from: sourceOf(move, cluster),
      to: move.node,
      cause: move.cause,
      step: progress?.summary ?? "beginning",
      ageMs: Math.round(now - (progress?.move?.beganAt ?? now))
    }
  })
