/**
 * These types hold what the nodes have reported to the coordinator about one group. The engine's own view comes from a
 * fresh reading.
 */

/** A replica is one member of a group. Its host runs it. */
export interface Replica {
  readonly group: string
  /** Its name in the engine: that of its node, usually with a suffix. */
  readonly name: string
  /** Where clients reach it, such as `http://10.0.0.5:2379`. */
  readonly url: string
  /** Where the other members reach it, host:port. */
  readonly peerAddress: string
}

/** A replica as its node reports it. */
export interface HostedReplica extends Replica {
  readonly node: string
  readonly isRunning: boolean
  /** The agent has just started it, so it may still be joining. */
  readonly isStarting: boolean
  /** The agent has marked it for deletion. */
  readonly isRetired: boolean
  /** The leader that the replica itself names. */
  readonly follows?: string | undefined
  /** A group that lists its peer address for some other member. */
  readonly addressListedBy?: string | undefined
  /** The group has had a member of this name, so its host and the engine agree on the name. */
  readonly wasMember?: boolean | undefined
}

/** Why a group gets a new replica. */
export type ReplicaMoveCause = "dead" | "missing" | "draining" | "zone" | "balance"

/** All that is stored about a move. The new replica's node keeps it, and writes each stage before it acts. */
export interface ReplicaIntent {
  /** The new replica. */
  readonly name: string
  readonly node: string
  /** The member that leaves, if any. */
  readonly replaces?: string | undefined
  readonly cause: ReplicaMoveCause
  /**
   * `learner` and `voter`: it was started in that role, or promoted to it. `caughtUp`: it was stopped, to join again as
   * a voter.
   */
  readonly stage: "prepared" | "learner" | "caughtUp" | "voter"
}

/** A node as the coordinator sees it. */
export interface HostState {
  readonly id: string
  /**
   * `failing`: its agent responds, but its host has failed lately. `unreachable`: it does not respond, and is not yet
   * declared dead.
   */
  readonly state: "up" | "failing" | "unreachable" | "dead"
  /** An operator wants it empty. */
  readonly isDrained: boolean
  /** It is being restarted. */
  readonly hasTurn: boolean
  /** Its disk is nearly full. A move to it is cancelled before the vote, unless the group lacks a voter. */
  readonly isFull?: boolean | undefined
}

/** The input of `nextReplicaStep`. All of it must be older than the reading. */
export interface GroupFacts {
  /** How many voters the group should have; at least 3. */
  readonly wanted: number
  /** At least the nodes that have a part in the group. Any other counts as dead. */
  readonly nodes: ReadonlyArray<HostState>
  /** Any of them that is no member and has no intent is deleted. So leave out those whose removal is not proven. */
  readonly replicas: ReadonlyArray<HostedReplica>
  readonly intents: ReadonlyArray<ReplicaIntent>
  /** Learners that an agent has added. They identify a learner that has never started, and whose node is gone. */
  readonly admitted: ReadonlyArray<Pick<Replica, "name" | "peerAddress">>
  /** The names of the voters that have been gone for long enough to be replaced. */
  readonly dead: ReadonlyArray<string>
  /** The names of new replicas whose moves the coordinator has given up. */
  readonly givenUp: ReadonlyArray<string>
  /** The move that may begin now, between nodes; `name` is for its new replica. */
  readonly planned?:
    | {
        readonly from?: string | undefined
        readonly to: string
        readonly name: string
        readonly cause: ReplicaMoveCause
      }
    | undefined
  /** The node that should lose its voter if the group has too many. */
  readonly drop?: string | undefined
  /** The voters that must not take over as leader, each with the reason. */
  readonly mayNotLead?: ReadonlyArray<{ readonly name: string; readonly why: string }> | undefined
  /** The voters that are known to be this group's. A reading with other voters allows no step. */
  readonly confirmedVoters?: ReadonlyArray<string> | undefined
  /** The members that count as not responding: they contradict the group, or an operator has discarded them. */
  readonly distrusted?: ReadonlyArray<string> | undefined
  /** The members whose data is damaged, each with the reason. They get no vote, and justify no removal. */
  readonly damaged?: ReadonlyArray<{ readonly name: string; readonly why: string }> | undefined
}
