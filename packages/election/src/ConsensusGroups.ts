/**
 * The port for the leadership of an engine's groups, such as the Raft groups of rqlite, etcd and NATS JetStream.
 *
 * It observes groups and requests handovers. By design, it cannot change a group's members.
 */
import { Context, type Duration, type Effect, Schema } from "effect"

import type { EngineReading } from "./EngineReading.ts"

/** Describes a replica as the engine's configuration of its group lists it. */
export interface Replica {
  /**
   * The name that operators use for the node: its id, or the member's name in etcd. It is unique in the group, and
   * never parsed.
   */
  readonly id: string
  /** The engine's replication address, host:port, as the engine reports it. */
  readonly address: string
}

/** Holds what the local engine node reports about a group. Reading it is cheap, because no peer is probed. */
export interface GroupStatus {
  readonly group: string
  /** The local engine node. */
  readonly self: string
  /** Undefined while the group has no leader, or the engine does not know who leads. */
  readonly leader: string | undefined
  /** Undefined when the engine reports none. */
  readonly term: number | undefined
  /** Sorted by id; self included when it votes. */
  readonly voters: ReadonlyArray<Replica>
  /** Learners and read replicas. They don't count towards a quorum, and cannot be the target of a transfer. */
  readonly nonVoters: ReadonlyArray<Replica>
  /** The group is between leaders: an election or a transfer is in progress. */
  readonly electing: boolean
  /** The version of the local engine node, if it reports one. */
  readonly version?: string | undefined
  /** The index of the last log entry that the local engine node has applied, if it reports one. */
  readonly applied?: number | undefined
  /**
   * The group's active alarms, such as etcd's `NOSPACE`, if the status shows any. A change makes an agent inspect the
   * group.
   */
  readonly alarms?: ReadonlyArray<string> | undefined
}

/** Whether a replica's process, and not just its kernel, responded to the engine. */
export interface ReplicaReachability {
  readonly reachable: boolean
  /** The engine's reason if the replica did not respond. */
  readonly detail: string | undefined
}

/** What an engine supports. A policy checks a capability before relying on it. */
export interface ConsensusCapabilities {
  /** A transfer can name its target. */
  readonly targeted: boolean
  /** The engine responds to a transfer request only after the transfer has finished. */
  readonly waits: boolean
  /** Round trips that the engine itself measures: none, its own row, or all rows. */
  readonly ownRtt: "none" | "row" | "matrix"
  /** The engine reports a term. */
  readonly term: boolean
}

/** Who leads after a transfer request, as read back from the engine. */
export type TransferOutcome =
  | { readonly _tag: "Moved"; readonly leader: string; readonly term: number | undefined }
  | { readonly _tag: "MovedElsewhere"; readonly leader: string; readonly term: number | undefined }
  | { readonly _tag: "Unchanged"; readonly leader: string }
  /** No leader was observed before the deadline. */
  | { readonly _tag: "Unknown" }

/** This engine has no such group. */
export class UnknownGroup extends Schema.TaggedError<UnknownGroup>()("UnknownGroup", {
  known: Schema.Array(Schema.String)
}) {
  override get message(): string {
    return `no such group; known: ${this.known.join(", ") || "none"}`
  }
}
/** The local engine node does not lead, so it cannot hand leadership over. */
export class NotLeader extends Schema.TaggedError<NotLeader>()("NotLeader", {
  leader: Schema.UndefinedOr(Schema.String)
}) {
  override get message(): string {
    return `the local engine node is not the leader (leader: ${this.leader ?? "none"})`
  }
}
/** Leadership has changed since the decision was made. Decide again in the new term. */
export class StaleTerm extends Schema.TaggedError<StaleTerm>()("StaleTerm", {
  expected: Schema.Int,
  actual: Schema.UndefinedOr(Schema.Int)
}) {
  override get message(): string {
    return `the group is in term ${this.actual ?? "unknown"}, not in term ${this.expected}`
  }
}
/** The target is not a replica of the group. */
export class UnknownTarget extends Schema.TaggedError<UnknownTarget>()("UnknownTarget", {
  target: Schema.String
}) {
  override get message(): string {
    return `${this.target} is not a replica of the group`
  }
}
/** The target cannot lead, because it is not a voter or did not respond. */
export class NotEligible extends Schema.TaggedError<NotEligible>()("NotEligible", {
  target: Schema.String,
  detail: Schema.String
}) {
  override get message(): string {
    return `${this.target} may not lead: ${this.detail}`
  }
}
/** The target is already the leader. */
export class AlreadyLeader extends Schema.TaggedError<AlreadyLeader>()("AlreadyLeader", {
  target: Schema.String
}) {
  override get message(): string {
    return `${this.target} leads already`
  }
}
/** Another transfer is in progress. Try again when it has finished. */
export class TransferInProgress extends Schema.TaggedError<TransferInProgress>()("TransferInProgress", {}) {
  override get message(): string {
    return "another leadership transfer is in progress"
  }
}
/** The engine did not respond before the deadline, so the outcome is unknown. */
export class TimedOut extends Schema.TaggedError<TimedOut>()("TimedOut", {
  afterMillis: Schema.Finite,
  /** What the call was waiting for, where that is known. */
  detail: Schema.optionalKey(Schema.String)
}) {
  override get message(): string {
    return `no answer within ${Math.round(this.afterMillis)} ms${this.detail === undefined ? "" : `: ${this.detail}`}`
  }
}
/** The engine rejected the credentials, or a permission is missing. */
export class Unauthorized extends Schema.TaggedError<Unauthorized>()("Unauthorized", {
  detail: Schema.String
}) {
  override get message(): string {
    return `the engine refused the credentials: ${this.detail}`
  }
}
/** This version of the engine does not support the operation. */
export class Unsupported extends Schema.TaggedError<Unsupported>()("Unsupported", { detail: Schema.String }) {
  override get message(): string {
    return `not supported by this engine: ${this.detail}`
  }
}
/** The engine is down, still starting, or has no leader to ask. */
export class Unavailable extends Schema.TaggedError<Unavailable>()("Unavailable", { detail: Schema.String }) {
  override get message(): string {
    return `the engine is unavailable: ${this.detail}`
  }
}
/** The engine sent a response that its documentation does not allow. */
export class ProtocolViolation extends Schema.TaggedError<ProtocolViolation>()("ProtocolViolation", {
  detail: Schema.String
}) {
  override get message(): string {
    return `unexpected response from the engine: ${this.detail}`
  }
}

/**
 * A call to an engine failed, and `reason` says why. Match one reason with `Effect.catchReason("ConsensusError",
 * "NotLeader", ...)`.
 */
export class ConsensusError extends Schema.TaggedError<ConsensusError>()("ConsensusError", {
  group: Schema.String,
  operation: Schema.Literals([
    "list",
    "status",
    "reachability",
    "probe",
    "transfer",
    "stepDown",
    "rttRows",
    "confirmed",
    "readable",
    "inspect"
  ]),
  reason: Schema.Union([
    UnknownGroup,
    NotLeader,
    StaleTerm,
    UnknownTarget,
    NotEligible,
    AlreadyLeader,
    TransferInProgress,
    TimedOut,
    Unauthorized,
    Unsupported,
    Unavailable,
    ProtocolViolation
  ])
}) {
  override get message(): string {
    // The only group of etcd or rqlite has this name, which means nothing to an operator.
    const subject = this.group === "default" ? "the cluster" : `group ${this.group}`
    return `${this.operation} of ${subject}: ${this.reason.message}`
  }
}

/** Round trips that the engine measured itself, keyed by the replicas at the two ends. */
export type RttRows = ReadonlyMap<string, ReadonlyMap<string, Duration.Duration>>

/** Reads the round trips of a group's engine. */
export type ReadRttRows = (group: string) => Effect.Effect<RttRows, ConsensusError>

/** The conditions under which a leader should step down. */
export interface StepDownOptions {
  /** The term in which the decision was made. */
  readonly term?: number | undefined
  /** The deadline for the whole call, including the check of who leads afterwards. Default: the driver's own timeouts. */
  readonly deadline?: Duration.Duration | undefined
}

/** Makes a group's leader step down. */
export type StepDown = (group: string, options?: StepDownOptions) => Effect.Effect<TransferOutcome, ConsensusError>

/** What a read at the local replica would see. */
export interface ReadableState {
  /** Reads see the log up to this position. Undefined while the replica reports none, as when it is starting. */
  readonly position: number | undefined
  /** Identifies the replica's process. What one process has applied says nothing about the next one after a restart. */
  readonly run: string
  /** Changes whenever the data changes. Undefined if the engine does not report that. */
  readonly lastChange: string | undefined
  /** The replica never serves older data after a restart, so a read need not check `run`. */
  readonly survivesRestarts: boolean
}

/** Something that discovery skipped, such as a file that should name a group. */
export interface SkippedRecord {
  /** The file, or what else was skipped. */
  readonly path: string
  /** Why, in one clause. */
  readonly detail: string
  /** False for a valid file that names no local node. */
  readonly isFault: boolean
  /** The list of groups is incomplete because of it, as when it has reached a limit. */
  readonly hidesGroups?: boolean | undefined
}

/** The optional abilities of an engine. */
export interface EngineAbilities {
  readonly capabilities: ConsensusCapabilities
  readonly stepDown?: StepDown | undefined
  readonly rttRows?: ReadRttRows | undefined
  readonly readsAnyReplica?: boolean | undefined
  /** Under `combineGroups`, it takes the combined ids, but the reading has the engine's own names. */
  readonly inspect?: ((options: InspectOptions) => Effect.Effect<EngineReading, ConsensusError>) | undefined
}

/** How an engine is inspected. */
export interface InspectOptions {
  readonly timeout: Duration.Duration
  /**
   * Inspects only these groups, if each is a cluster of its own, as with etcd and rqlite. An unknown name is an error.
   * Default: all.
   */
  readonly groups?: ReadonlyArray<string> | undefined
  /**
   * How old the result for a group may be, if each group is a cluster of its own. Only a group that was healthy is not
   * asked again, and never with `readsData`. A driver may ignore this. Default: every group is asked.
   */
  readonly maxAge?: ((group: string) => Duration.Duration) | undefined
  /**
   * Also reads the members' data, to find damage and differences. That puts load on them, so don't repeat it often.
   * Default false.
   */
  readonly readsData?: boolean | undefined
  /**
   * With `readsData`, checks the database file of a member that refuses to do so itself, as rqlite does from 10.11.2
   * on. Undefined if it cannot tell.
   */
  readonly isFileDamaged?: ((member: string, group: string) => Effect.Effect<boolean | undefined>) | undefined
  /**
   * Receives the members' responses as plain JSON, without passwords or user data. The engine's `judge` can rebuild the
   * reading from them.
   */
  readonly onAnswers?: ((answers: unknown) => void) | undefined
}

/** Reads the groups that one engine runs, and transfers their leadership. */
export class ConsensusGroups extends Context.Service<
  ConsensusGroups,
  {
    /** Which engine, such as "rqlite". */
    readonly engine: string
    readonly capabilities: ConsensusCapabilities
    /** The current groups. Discovery may add or remove groups between calls. */
    readonly list: Effect.Effect<ReadonlyArray<string>, ConsensusError>
    /** What discovery skipped at the last `list` or `statuses`. Reads nothing. */
    readonly skipped?: Effect.Effect<ReadonlyArray<SkippedRecord>> | undefined
    /** Reads the group from the local engine node. */
    status(group: string): Effect.Effect<GroupStatus, ConsensusError>
    /**
     * The groups of `list` with their `status`, for an engine that reports many groups in one response. A group without
     * a value must be read with `status`. Our drivers define it as not enumerable, so a copy that replaces `list` or
     * `status` does not inherit it.
     */
    readonly statuses?: Effect.Effect<ReadonlyMap<string, GroupStatus | undefined>, ConsensusError> | undefined
    /** Asks the engine which replicas respond at the application level, including the local one. */
    reachability(group: string): Effect.Effect<ReadonlyMap<string, ReplicaReachability>, ConsensusError>
    /** Application-level round trip to a replica's process; a hung process fails with `TimedOut`. */
    probe(group: string, replica: string): Effect.Effect<Duration.Duration, ConsensusError>
    /**
     * Hands leadership to a voter, and reads back who leads. Rejects a target that is not a voter or does not respond,
     * before sending anything. With `term`, fails with `StaleTerm` if the group is in a different term.
     */
    transferLeadership(
      group: string,
      target: string,
      options?: { readonly term?: number | undefined }
    ): Effect.Effect<TransferOutcome, ConsensusError>
    /**
     * Makes the leader step down and lets the engine choose the next one. Then reads back who leads: `MovedElsewhere`,
     * `Unchanged` or `Unknown`. Undefined if the engine cannot do that; prefer `transferLeadership` if the engine can
     * name a target.
     *
     * With `term`, fails with `StaleTerm` if the group is in a different term. Fails with `Unavailable`, before sending
     * anything, if no other voter responds. Fails with `TimedOut` if `deadline` passes.
     */
    readonly stepDown?: StepDown | undefined
    /**
     * The round trips that the engine last measured, from the local node or from all nodes: see `capabilities.ownRtt`.
     * Links without a usable value are left out. Fails with `Unsupported` on versions that have no meaningful
     * measurements.
     */
    readonly rttRows?: ReadRttRows | undefined
    /**
     * A log position that a majority confirms: every write that was acknowledged before the call began is at or below
     * it. It takes a round trip, even on the leader, and needs permission to read data.
     */
    readonly confirmed?: ((group: string) => Effect.Effect<number, ConsensusError>) | undefined
    /** How much of the log the local replica has applied, in the positions of `confirmed`. It contacts no other replica. */
    readonly readable?: ((group: string) => Effect.Effect<ReadableState, ConsensusError>) | undefined
    /**
     * The client URL of each node, by replica id. etcd lists every member that has started. rqlite lists the nodes that
     * respond to the local node. NATS lists all servers of the cluster that respond to this process, whatever the
     * group.
     */
    readonly clientUrls?: ((group: string) => Effect.Effect<ReadonlyMap<string, string>, ConsensusError>) | undefined
    /**
     * Queries all members of the cluster concurrently, and returns within `timeout`. A member that does not respond is
     * reported in the reading. Fails only if no member is known, because the local node has never been readable.
     */
    readonly inspect?: ((options: InspectOptions) => Effect.Effect<EngineReading, ConsensusError>) | undefined
    /** The engine chooses the replica that serves a read, so the local replica's age says nothing about the result. */
    readonly readsAnyReplica?: boolean | undefined
    /** If this service combines several engines (see `combineGroups`): the abilities of the engine that runs the group. */
    engineOf?(group: string): EngineAbilities | undefined
  }
>()("@coterie/election/ConsensusGroups") {}

/** The abilities of the engine that runs the group. For a single engine, that is the service itself. */
export const abilitiesFor = (groups: ConsensusGroups["Service"], group: string): EngineAbilities =>
  groups.engineOf?.(group) ?? groups
