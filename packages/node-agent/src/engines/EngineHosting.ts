/**
 * What the built-in host needs to know to run an engine's replicas as processes. Each failure is a sentence for the
 * operator.
 */
import type { Replica } from "@coterie/rebalancer"
import type { Effect, Redacted, Scope } from "effect"

import type { VersionRange } from "../core/releases.ts"

/** A replica with its settings. Its process runs in the parent of `dataDirectory`. */
export interface PlacedReplica extends Replica {
  /** The IP address to listen on. An IPv6 address is in brackets. */
  readonly listen: string
  readonly dataDirectory: string
  /** The flags of its profile. */
  readonly flags: ReadonlyArray<string>
  /** No other cluster is founded with this token. */
  readonly token: string
}

/** Why a process starts. Only `join` may change the group's members, and only `found` may begin a cluster. */
export interface Start {
  readonly reason: "found" | "join" | "restart"
  readonly role: "learner" | "voter"
  /** As `peersIn` or `foundingPeers` returned them. */
  readonly peers: ReadonlyArray<string>
  readonly hasData: boolean
  /** The release of the program that starts, if it is known. */
  readonly engineVersion?: string | undefined
}

/** A group's first replica, and the means to run programs for it. Running a program ends the one before. */
export interface Founding extends BackupTools {
  readonly replica: PlacedReplica
  /** An empty directory on the replica's disk. The host deletes it afterwards. */
  readonly scratch: string
  /** The absolute path of the profile's `program`. */
  readonly program: string
  /** Runs a program to its end, and returns the last part of its output. */
  run(program: string, args: ReadonlyArray<string>): Effect.Effect<string, string>
  /**
   * Starts `program` and waits for `until`. It fails if the process exits first. Without `args`, the process is the
   * replica.
   */
  launch(until: Effect.Effect<void, string>, args?: ReadonlyArray<string>): Effect.Effect<void, string>
}

/** What the check of a backup may use. */
export interface BackupTools {
  /** Finds the profile's `restoreProgram`, or else the program of this name. */
  restoreProgram(usualName: string): Effect.Effect<string, string>
  readonly engineVersion: string | undefined
  /** The command line with which a program sees only this file, if the profile confines its replicas. */
  readonly confined?: (program: string, file: string) => Effect.Effect<ReadonlyArray<string>, string>
}

/** An administrator's account in a backup. */
export interface BackupLogin {
  readonly username: string
  readonly password: Redacted.Redacted
}

/** The data with which a group begins. The engine may change or move it. */
export type FoundingData =
  | { readonly _tag: "empty" }
  | ({ readonly _tag: "backup"; readonly file: string; readonly login?: BackupLogin | undefined } & Succession)
  /** `copy` stops the survivor, and copies its data to that directory. */
  | ({ readonly _tag: "survivor"; copy(directory: string): Effect.Effect<void, string> } & Succession)

interface Succession {
  /** The URLs of the replicas that the new one replaces. They may be down. */
  readonly predecessors: ReadonlyArray<string>
}

/** Which of an engine's releases may run together. */
export interface EngineVersions {
  /** The flag with which the server prints its version, and a pattern whose first group finds it. */
  readonly flag: string
  readonly pattern: RegExp
  /** The versions of a group's oldest member, and of a replica's last program, with which this version may start. */
  accepts(version: string, start: "join" | "restart"): VersionRange
  /** Asks these members, given as URLs or as peers, for the release series of the oldest one. Undefined if none says. */
  ofGroup?(members: ReadonlyArray<string>): Effect.Effect<string | undefined>
}

/**
 * The TLS files of one of a replica's ports. The engine follows the certificate and its key, but reads the CA file only
 * once.
 */
export interface TlsListener {
  readonly ca: string | undefined
  readonly cert: string | undefined
  readonly key: string | undefined
  /** Who must show a certificate of that CA. */
  readonly verifies: "agents" | "peers" | undefined
  /**
   * Set if the engine follows the certificate only when the file's time rises. It names the replica's address that
   * serves it.
   */
  readonly reloadsByTime?: "url" | "peerAddress"
}

/** The size of a replica's database as its engine counts it, and how far the replica has applied its log. */
export interface CountedSize {
  /** Undefined while the replica is opening its data. */
  readonly bytes?: number | undefined
  /**
   * Undefined while the replica is known to be behind its group. `applied` may stay below `committed` for good, because
   * some entries hold no statement.
   */
  readonly log?: { readonly applied: number; readonly committed: number } | undefined
}

/** The snapshots that a release of an engine writes without syncing them. */
export interface UnsyncedSnapshots {
  /** Their directory, below the data directory. */
  readonly directory: string
  /** The engine writes part of a snapshot to a file in the data directory first, whose name begins with this. */
  readonly draftPrefix: string
  /** Why a power cut can lose writes even if that directory is synced, as a clause. */
  readonly otherRisk?: string | undefined
}

/** What bounds a replica's log and history. */
export interface Room {
  /** Its group's `--max-size`. */
  readonly maxBytes: number | undefined
  readonly freeBytes: number
  /** Tells the group's other hosts that this replica's log is about to fill its disk. Repeat it while that holds. */
  readonly warnOthers: Effect.Effect<void>
  /** A node that has just sent such a warning. */
  readonly warnedBy: string | undefined
}

/**
 * Compacts one process's log or history if it takes too much room. Returns whether it is growing so fast that the next
 * call should follow soon. While the replica's files are small or unchanged, it sends no request.
 */
export type Compact = (room: Room) => Effect.Effect<boolean, string>

/** How an engine's replicas are started, restored and recovered. */
export interface EngineProcesses {
  /** The usual name of its server. */
  readonly program: string
  /** Without it, every version fits. */
  readonly versions?: EngineVersions
  /** Whether the replica is rewriting its data, and may not respond until it is done. */
  isDefragmenting?(dataDirectory: string): Effect.Effect<boolean>
  /** Whether a process with this last output has exited because its group has removed it. */
  saysRemoved?(output: string): boolean
  /** Without it, its groups have no backups. */
  readonly backup?: {
    /** Paths below the data directory, which together are about as large as a backup. */
    readonly files: ReadonlyArray<string>
    /** The replica's own data, in the engine's format. The stream fails unless it is whole. */
    stream(
      replica: Replica,
      disk?: { readonly hasRoomForCopy: boolean }
    ): Effect.Effect<AsyncIterable<Uint8Array>, string, Scope.Scope>
    /** Says how a backup's file is damaged, if it is. Fails if it cannot tell. */
    findDamage?(file: string, tools: BackupTools): Effect.Effect<string | undefined, string>
  }
  /** Whether a running replica's database has broken pages. `scratch` is an empty directory with room for a copy. */
  isFileDamaged?(dataDirectory: string, scratch: string): Effect.Effect<boolean, string>
  /**
   * For an engine that skips a write on a full disk, and applies its log again at the next start. The host kills such a
   * replica when its disk is full. This names a snapshot that was completed at or after that time, in ms since the
   * epoch: a replay would not repair what it lacks.
   */
  snapshotSince?(dataDirectory: string, millis: number): Effect.Effect<string | undefined, string>
  /** Undefined if this version syncs its snapshots. A backup may make the engine take one. */
  unsyncedSnapshots?(version: string | undefined): UnsyncedSnapshots | undefined
  /**
   * Finishes a snapshot that the replica's previous process was taking when it ended. The host calls it while a process
   * runs, until it returns true.
   */
  completeSnapshot?(dataDirectory: string): Effect.Effect<boolean, string>
  /** A leader whose disk hangs keeps sending heartbeats, so its followers elect no other. */
  readonly leadsOnHungDisk?: boolean
  /** A process serves its last snapshot, however old, until a leader tells it to apply its log. */
  readonly startsFromSnapshot?: boolean
  /** Environment variables that would configure its programs. The host does not pass them on. */
  readonly ownVariables?: RegExp
  /** The disk space that a restore needs at its peak, as a multiple of the backup's size. */
  readonly restoreSpace: number
  /** How long a replica with these flags waits for a leader before it begins an election. */
  electionTimeoutMillis?(flags: ReadonlyArray<string>): number
  /** Whether clients need TLS with these flags. */
  isSecure(flags: ReadonlyArray<string>): boolean
  /** The paths in these flags. The engine reads the file of `users`, and those of `settings`, only when it starts. */
  filesIn?(flags: ReadonlyArray<string>): {
    readonly listeners: ReadonlyArray<TlsListener>
    readonly users?: string | undefined
    readonly settings?: ReadonlyArray<string | undefined>
  }
  /** The flags with a group's own CA file for clients, and its limit. An engine without a quota ignores the limit. */
  withTenancy?(
    flags: ReadonlyArray<string>,
    tenancy: { readonly clientCaFile?: string | undefined; readonly maxBytes?: number | undefined }
  ): ReadonlyArray<string>
  /** For an engine whose files can be longer than its database. It may wait for as long as a write takes. */
  countSize?(replica: Replica): Effect.Effect<CountedSize, string>
  /** For an engine whose log or history grows with the traffic. The host makes a new one after a failure. */
  compactor?(replica: Replica, dataDirectory: string): Effect.Effect<Compact, string, Scope.Scope>
  /** A client can make it open any file that its process may. */
  readonly clientsNameFiles?: boolean
  /** Why a replica with this file of users would refuse this agent, or an agent with one of these user names. */
  lockoutProblem?(
    text: string,
    flags: ReadonlyArray<string>,
    usernames: ReadonlyArray<string | undefined>
  ): string | undefined
  /** The peers that the coordinator's command names. */
  peersIn(command: ReadonlyArray<string>): ReadonlyArray<string>
  foundingPeers(replica: PlacedReplica): ReadonlyArray<string>
  argumentsOf(replica: PlacedReplica, start: Start): ReadonlyArray<string>
  /** A path below the data directory that exists once a replica has data. */
  readonly dataMarker: string
  /** Leaves the replica running as a cluster of one, and returns warnings. */
  found(founding: Founding, data: FoundingData): Effect.Effect<ReadonlyArray<string>, string>
  /** Adds the agents' user to a new group, for an engine that keeps its users with its data. Returns warnings. */
  addAccount?(replica: Replica): Effect.Effect<ReadonlyArray<string>>
  lastEntry(
    replica: Replica,
    dataDirectory: string
  ): Effect.Effect<{ readonly term: number; readonly index: number }, string>
}

/** An engine's part of the built-in host. */
export interface EngineHosting<Values = object> {
  /** Matches the names, without dashes, of the flags that a profile must not set. */
  readonly ownFlags: RegExp
  /**
   * Says how to let the agents change the members of the group at this URL, for an engine whose tenants can deny them
   * that.
   */
  grantAdvice?(login: Values, url: string): string
  /** `login` returns the engine's section as of the last reload, and `key` is its path. */
  load(login: () => Values, key: string): Effect.Effect<EngineProcesses>
}
