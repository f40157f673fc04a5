/**
 * The port that changes the members of an engine's groups. It is separate from `ConsensusGroups`, which never does.
 *
 * A driver sends whatever it is given, safe or not, so let `nextRemovalStep` choose the change. No engine can make a
 * change conditional on its current members, so a change can only be sent through the reading that it was chosen from.
 */
import { Context, type Duration, type Effect, Schema } from "effect"

import { ProtocolViolation, TimedOut, Unauthorized, Unavailable, UnknownGroup, Unsupported } from "./ConsensusGroups.ts"
import type { MemberChange, MembersReading, Newcomer } from "./engines/members/core/MembersReading.ts"

/** A group's members cannot be read. `Unavailable` also stands for a group without a leader that a majority confirms. */
export class MembersUnreadable extends Schema.TaggedError<MembersUnreadable>()("MembersUnreadable", {
  group: Schema.String,
  reason: Schema.Union([UnknownGroup, TimedOut, Unauthorized, Unsupported, Unavailable, ProtocolViolation])
}) {
  override get message(): string {
    const subject = this.group === "default" ? "the cluster" : `group ${this.group}`
    return `the members of ${subject} cannot be read: ${this.reason.message}`
  }
}

/** The engine's response to a change. Only the next reading shows what actually happened. */
export type ChangeOutcome =
  /** The engine accepted it, or says that it is done already. */
  | { readonly _tag: "Accepted" }
  /** `NotYet`: try again. `Refused`: an operator must act first. `Unknown`: it may have happened, or may still happen. */
  | { readonly _tag: "NotYet" | "Refused" | "Unknown"; readonly detail: string }

/** How to start a new member. */
export interface StartCommand {
  /** The program and its arguments. */
  readonly command: ReadonlyArray<string>
  /** What the operator must prepare or add, one sentence each. */
  readonly notes: ReadonlyArray<string>
}

/** A flag of a group's voters that a new replica should have too. */
export interface CopiedFlag {
  /** Such as `--quota-backend-bytes`. */
  readonly name: string
  /** The name with its value, as one argument. It may hold a secret. */
  readonly argument: string
  /**
   * `basic`: `startCommand` has it too. `vital`: without it, the group loses something, such as its backups, once this
   * replica leads.
   */
  readonly kind: "basic" | "vital" | "other"
  /** The engine refuses it on a learner. */
  readonly isForVoters: boolean
}

/** How to start a replica that runs as its group's voters do. */
export interface ReplicaCommand {
  /**
   * The program and the replica's own arguments. It listens only at the replica's two addresses. The `flags` go right
   * after the program.
   */
  readonly command: ReadonlyArray<string>
  /** Absent if no voter shows any. */
  readonly flags?: ReadonlyArray<CopiedFlag> | undefined
  /** No voter shows its command line, so `flags` has only those that the engine reports elsewhere. */
  readonly isPartial?: boolean | undefined
  /** The voters' further listeners, which the replica does not get, by the names of their flags. */
  readonly listeners: ReadonlyArray<string>
}

/** A fresh reading, and the operations that are based on it. */
export interface MembersView {
  readonly reading: MembersReading
  /** Sends one change to the leader of the reading, once. */
  send(change: MemberChange): Effect.Effect<ChangeOutcome>
  /**
   * The command that starts a new member of the group as it was read. `role` counts only where members join by
   * themselves; default `voter`.
   */
  startCommand(newcomer: Newcomer, role?: "learner" | "voter"): StartCommand
  /** Reads the voters' command lines. Unlike `startCommand`, the result has all their flags, so it must not be printed. */
  replicaCommand?(newcomer: Newcomer, role: "learner" | "voter"): Effect.Effect<ReplicaCommand>
  /** Whether a node that is no member has opened its data, and responds. Only where members join by themselves. */
  isOpen?(newcomer: Newcomer): Effect.Effect<boolean>
}

/** The database of a group's local member. */
export interface StorageReading {
  readonly sizeBytes: number
  /** What a defragmentation would leave, at most. */
  readonly usedBytes: number
  /** It may be absent while the file has almost no free space and no alarm is on. */
  readonly quotaBytes?: number | undefined
  /** The group refuses writes, because some member has reached its quota. */
  readonly hasAlarm: boolean
  /** Counts the old versions of keys that the member has dropped. It may be absent without an alarm. */
  readonly compactedKeys?: number | undefined
}

/** Reads and changes the members of the groups that one engine runs. */
export class GroupMembers extends Context.Service<
  GroupMembers,
  {
    /** Which engine, such as "etcd". */
    readonly engine: string
    /** The groups whose members are the engine's nodes, named as in `ConsensusGroups`; in NATS only `meta`. */
    readonly list: Effect.Effect<ReadonlyArray<string>, MembersUnreadable>
    /**
     * Finds the leader through the local engine node, and queries every member directly. An unreachable member costs up
     * to twice `probeTimeout`.
     */
    read(group: string): Effect.Effect<MembersView, MembersUnreadable>
    /**
     * The names of the flags and further listeners that the group's local node runs with, as in `ReplicaCommand`. Empty
     * if it shows none.
     */
    localFlags?(group: string): Effect.Effect<ReadonlyArray<string>>
    /** For an engine whose database does not shrink by itself. Each method concerns the group's local member. */
    readonly storage?: {
      read(group: string): Effect.Effect<StorageReading, MembersUnreadable>
      /** The member serves no client until it is done. */
      defragment(group: string, timeout: Duration.Duration): Effect.Effect<ChangeOutcome>
      /** Lets the whole group accept writes again. */
      clearAlarm(group: string): Effect.Effect<ChangeOutcome>
    }
  }
>()("@coterie/election/GroupMembers") {}
