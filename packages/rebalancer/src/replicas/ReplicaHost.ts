/**
 * A host connects Coterie to a platform that runs many replicated groups. Coterie decides where each replica belongs,
 * and changes the groups' members. The host on each node starts and stops the processes.
 */
import { Context } from "effect"

import type { Replica } from "./core/GroupFacts.ts"

/**
 * Describes a new replica of a group in the registry. The host keeps it with the replica's data, and lists it
 * unchanged.
 */
export interface ReplicaSpec {
  /** The group's id. A group that is created again or recovered has a new one. */
  readonly id: string
  readonly profile: string
  /**
   * It replaces a broken replica, so Coterie does not rebuild it if it breaks too. A host may drop this once the
   * replica has proved itself.
   */
  readonly isRebuilt?: boolean | undefined
}

/** Says which data a new group starts with. */
export type FoundingSource =
  | { readonly _tag: "empty" }
  /** The stream fails if the upload is cut off. */
  | {
      readonly _tag: "backup"
      readonly bytes: AsyncIterable<Uint8Array>
      /**
       * Call it with the SHA-256, in hex, of what you unpack from `bytes`. A restore then recognizes the backup however
       * it is packed.
       */
      readonly onUnpacked?: ((sha256: string) => void) | undefined
      /**
       * Present if the backup is to replace a group's data. Call it with what you know of the file before you load it,
       * and fail with the sentence that it returns, if any. `origin` is the group of which the backup was taken.
       */
      readonly whyRefused?:
        | ((content: {
            readonly origin?: { readonly group: string; readonly id: string } | undefined
            readonly isEmpty: boolean
          }) => string | undefined)
        | undefined
      /** An administrator's account in the backup, if the operator has given one. Don't store or log it. */
      readonly login?: { readonly username: string; readonly password: string } | undefined
      /** The URLs of the running replicas that the new one replaces. Start etcd above their revisions. */
      readonly predecessors?: ReadonlyArray<string> | undefined
    }
  /** Another replica on this node, running or not. The host stops it until `resume`, and keeps its directory. */
  | {
      readonly _tag: "survivor"
      readonly replica: Replica
      /** As for a backup. */
      readonly predecessors?: ReadonlyArray<string> | undefined
    }

/**
 * Starts the first replica of a group. A host needs it for `coterie group create`, and to recover a group without
 * manual steps.
 */
export interface GroupFounder {
  /** The profiles that this node can run. */
  profiles(): Promise<ReadonlyArray<string>>
  /**
   * The version of each profile's program. It joins only groups whose oldest replica is in the range `joins`, which
   * excludes `before`.
   */
  programs?(): Promise<
    ReadonlyArray<{
      readonly profile: string
      readonly version: string
      readonly joins: { readonly from?: string | undefined; readonly before?: string | undefined }
      /** Why a power cut could lose the acknowledged writes of its replicas here. Coterie then creates no such group. */
      readonly powerCutRisk?: string | undefined
    }>
  >
  /**
   * Starts a prepared replica as the only voter of a new cluster, and resolves once it serves all data of the source,
   * with warnings for the operator. Until then `list` shows it as not running, also after a crash. It is called once
   * for a replica, and may take minutes.
   */
  found(replica: Replica, source: FoundingSource): Promise<ReadonlyArray<string> | void>
  /**
   * Lets a stopped replica run again, because a recovery or restore was not committed. Without it, a survivor stays
   * stopped, and `group restore` refuses.
   */
  resume?(survivor: Replica): Promise<void>
  /**
   * Called once, when the agent has asked the others which groups were deleted or recovered. Until then the host should
   * start no replica by itself, and afterwards only those that `mayStart` allows. Without it, an old replica may serve
   * until the agent stops it.
   */
  allowStarts?(mayStart: (spec: ReplicaSpec | undefined) => boolean): void
  /** The last entry in the replica's Raft log, or undefined if that cannot be read. The replica may have no leader. */
  lastEntry(replica: Replica): Promise<{ readonly term: number; readonly index: number } | undefined>
}

/** Names the local replica that serves a group's port. */
export interface GroupPort extends Pick<Replica, "group" | "name"> {
  readonly port: number
  /**
   * `keep` leaves the port as it is; it is closed for each new process of the replica. `drain` closes it, and ends its
   * connections between requests.
   */
  readonly action: "open" | "keep" | "drain"
  /** With `drain`: a port that was open opens again after this many ms, even if the agent has died. */
  readonly reopenAfterMillis?: number | undefined
  /** With `open`: the replica has named no leader. Keep the port closed if its process could serve very old data. */
  readonly lacksLeader?: boolean | undefined
}

/** Serves each group at one port, which is the same on every node. */
export interface PortForwarder {
  /** Sets all ports of this node, about twice a second. Any other port closes, together with its connections. */
  forward(ports: ReadonlyArray<GroupPort>): Promise<void>
  /**
   * Whether all ports are open, and no process has been replaced since the last `forward`. Unchanged ports are then set
   * only every 3 s.
   */
  isSteady?(): boolean
  /** Where clients reach this node, the range for default ports, and the state of each port whose replica is running. */
  status(): Promise<{
    readonly address: string
    readonly range: { readonly first: number; readonly last: number }
    readonly ports: ReadonlyArray<
      Pick<GroupPort, "group" | "port"> & { readonly isOpen: boolean; readonly problem?: string | undefined }
    >
  }>
  /** Receives the ports of all groups, which `prepare` must not give to a replica. */
  reserve(ports: ReadonlyArray<number>): Promise<void>
  /** The ports that are no longer reserved, oldest first. */
  freed(): Promise<ReadonlyArray<number>>
}

/** What the checks of a backup have shown. */
interface BackupVerdict {
  /** All of them ran, and found nothing. */
  readonly isVerified?: boolean | undefined
  /** Why one of them could not run. */
  readonly unchecked?: string | undefined
}

/** Describes a backup on this node. Times are in ms since the epoch, by this node's clock. */
interface StoredBackup extends BackupVerdict {
  readonly name: string
  readonly group: string
  readonly id: string
  readonly takenAt: number
  /** `Infinity` if it never expires. */
  readonly expiresAt: number
  readonly sizeBytes: number
  /** This node has taken it. Other files can be restored, but don't count for the schedule. */
  readonly isOwn: boolean
  /** Undefined if nothing copies it off the machine. */
  readonly isCopied?: boolean | undefined
  /** The name of the replica that it was taken from. */
  readonly replica?: string | undefined
  /** It was once dated in the future, so its age is unknown. */
  readonly isMisdated?: boolean | undefined
  /** It no longer matches its checksum. */
  readonly isDamaged?: boolean | undefined
}

/** Keeps backups of this node's replicas. */
export interface BackupStore {
  /** The profiles whose groups are backed up, and why copies off the machine keep failing. */
  status(): Promise<{
    readonly schedules: ReadonlyArray<{
      readonly profile: string
      readonly everyMs: number
      /** Whether its backups are copied off the machine. Default: false. */
      readonly isCopying?: boolean | undefined
    }>
    readonly copyProblem?: string | undefined
  }>
  /** The complete backups of all groups. */
  list(): Promise<ReadonlyArray<StoredBackup>>
  /**
   * Backs up a voter that has caught up. It has no timeout. Before the file appears, pass the result of your own check
   * to `approve`, which rejects a bad one.
   */
  take(
    replica: Replica,
    approve?: (file: { readonly damage?: string; readonly unchecked?: string }) => Promise<BackupVerdict>,
    onProgress?: (writtenBytes: number) => void
  ): Promise<StoredBackup>
  /** The stream fails if `list` has no such name. */
  read(name: string): AsyncIterable<Uint8Array>
  /**
   * Sentences that say what a backup holds, which a restore shows before it asks. Without it, the restore warns that
   * the file is unchecked.
   */
  describe?(name: string): Promise<ReadonlyArray<string>>
  /** Whether the file still matches its checksum. Another node asks before it deletes its own last backup. */
  isSound?(name: string): Promise<boolean>
  /**
   * Deletes expired backups. An id's latest one must stay, unless the id has ended, or its name is `superseded` by a
   * backup on another node.
   */
  prune(known: {
    readonly endedIds: ReadonlyArray<string>
    readonly superseded: ReadonlyArray<string>
    /** These may be damaged, so they let no earlier backup expire. */
    readonly suspect?: ReadonlyArray<string> | undefined
  }): Promise<void>
}

/** The settings of a group that its hosts enforce. */
interface Tenancy {
  /** Identifies the CA file that the replica's client port trusts beside the platform's. */
  readonly clientCa?: string | undefined
  /**
   * The limit of its database. It becomes the engine's quota, or else the host stops a replica that exceeds it, and
   * lists it with `isOverLimit`.
   */
  readonly maxBytes?: number | undefined
  /** The replica must stay stopped, and keep its data. */
  readonly isSuspended?: boolean | undefined
}

/** Keeps groups apart. A host needs it for `--client-ca` and `--max-size`. */
interface TenantHost {
  /**
   * Stores the settings with the replica, whose `list` entry then has them, without `clientCaPem`. A new CA or quota
   * outdates a running replica.
   */
  configure(replica: Replica, tenancy: Tenancy & { readonly clientCaPem?: string | undefined }): Promise<void>
  /** The CAs that all groups trust, in PEM. With it, Coterie refuses a group's CA that one of them has signed. */
  platformCas?(): Promise<string>
  /**
   * What a group of this name gets from the profile, and what its replicas on this node use now. `namedFiles` exist,
   * and have its name in their paths. `formerFiles` are those that have not changed since a replica of that name was
   * removed.
   */
  describe(
    group: string,
    profile: string
  ): Promise<{
    readonly profile?:
      | {
          readonly verifiesClients: boolean
          readonly seesOtherGroups: boolean
          readonly namedFiles: ReadonlyArray<string>
          readonly formerFiles?: ReadonlyArray<string> | undefined
        }
      | undefined
    readonly replicas: ReadonlyArray<{
      readonly name: string
      readonly databaseBytes?: number | undefined
      readonly memoryBytes?: number | undefined
      readonly connections?: number | undefined
      readonly logFile?: string | undefined
    }>
  }>
}

/**
 * Runs the replicas on this node. Any method may be called again after a crash or a timeout, so repeating it must do no
 * harm. A method that throws, hangs or returns nonsense causes a finding and a backoff.
 */
export class ReplicaHost extends Context.Service<
  ReplicaHost,
  {
    /**
     * The groups that exist, each with 3 to 15 replicas. Only the coordinator's host is asked. A group that it omits is
     * left alone.
     */
    wanted(): Promise<ReadonlyArray<{ readonly group: string; readonly replicas: number }>>
    /**
     * The replicas on this node, running or not, from `prepare` until `destroy`. `load` has a number for each kind of
     * load to balance.
     */
    list(): Promise<
      ReadonlyArray<
        Replica & {
          readonly isRunning: boolean
          /** It cannot run on the data that it has. Coterie rebuilds such a voter after `replicas.replaceAfter`. */
          readonly isBroken?: boolean | undefined
          /**
           * Why it is not running, such as the last error in its log. Every agent's `status` shows it, so it must hold
           * no secret.
           */
          readonly problem?: string | undefined
          /** Its disk has been full, and the host starts it again once there is room. */
          readonly awaitsRoom?: boolean | undefined
          /** It runs with an earlier version of its profile, or of a file that it reads only at its start. */
          readonly isOutdated?: boolean | undefined
          /** The version of the program that last ran it, such as 3.5.21. */
          readonly version?: string | undefined
          /** Why the version of its profile's program rules a restart out. */
          readonly versionProblem?: string | undefined
          /**
           * With it, Coterie restarts a voter that hangs. `id` changes with each start. A process that is busy with its
           * data, or has not responded yet, gets `replicas.giveUpAfter` instead of `replicas.replaceAfter`, unless it
           * is suspended.
           */
          readonly process?:
            | { readonly id: string; readonly isBusy: boolean; readonly isSuspended: boolean }
            | undefined
          /** With a `founder`, Coterie defragments its database when that is worth it, if the engine needs that. */
          readonly defragment?: boolean | undefined
          /** How often it has exited by itself within the last hour, and how it last ended, such as "SIGKILL". */
          readonly exits?: { readonly count: number; readonly last?: string | undefined } | undefined
          /** Its group's port closes once it has had no leader for 10 s and three of these timeouts. */
          readonly electionTimeoutMillis?: number | undefined
          readonly spec?: ReplicaSpec | undefined
          readonly load?: Readonly<Record<string, number>> | undefined
          /** These five go with `tenants`. `caExpiry` is the date on which the group's CA expires, if that is soon. */
          readonly tenancy?: Tenancy | undefined
          readonly databaseBytes?: number | undefined
          readonly memoryBytes?: number | undefined
          readonly isOverLimit?: boolean | undefined
          readonly caExpiry?: string | undefined
          /** Why the group's CA does harm, for `status`. */
          readonly caProblem?: string | undefined
          /** Why a power cut can lose writes that it has acknowledged, for `status`. */
          readonly powerCutRisk?: string | undefined
          /** The bytes that it takes on the disk. Without it, Coterie checks only how full a target's disk is now. */
          readonly sizeBytes?: number | undefined
        }
      >
    >
    /**
     * Reserves a directory and addresses that no other replica has, and starts nothing. A repeated call returns the
     * same replica.
     */
    prepare(group: string, name: string, spec?: ReplicaSpec): Promise<Replica>
    /**
     * Starts the replica on the data that it has. Run `command` in the replica's directory: its path for the data is
     * relative.
     */
    start(
      replica: Replica,
      how: { readonly role: "learner" | "voter"; readonly command: ReadonlyArray<string> }
    ): Promise<void>
    /**
     * Resolves once the replica's process has ended. Kill a process that hangs, so that the call returns within
     * `replicas.hostTimeout`.
     */
    stop(replica: Replica): Promise<void>
    /**
     * Starts a new process for a replica that should be running, with its current profile. If the agent dies meanwhile,
     * the replica still comes back. It rejects before it stops anything if the profile cannot be run.
     */
    restart?(replica: Replica): Promise<void>
    /**
     * Why `coterie restart` must refuse this replica, such as credentials that would lock the agents out. It must hold
     * no secret.
     */
    restartProblem?(replica: Replica): Promise<string | undefined>
    /**
     * Whether the database of a running replica has broken pages, or undefined if you cannot tell. It is called only
     * where the engine refuses that check, as rqlite does from 10.11.2 on. Check a copy, never the live file.
     */
    isFileDamaged?(replica: Replica): Promise<boolean | undefined>
    /**
     * Deletes the data of a stopped replica. `isReplaced` is true if its group or a backup has all of that data, and
     * false after a `delete` or a `discard`.
     */
    destroy(replica: Replica, how?: { readonly isReplaced: boolean }): Promise<void>
    /** Deletes at once what the host still keeps of this group's destroyed replicas, for `coterie group delete --purge`. */
    purge?(group: string): Promise<void>
    /** With it, the agents keep a registry of groups themselves, beside those of `wanted`. */
    readonly founder?: GroupFounder | undefined
    /** With it and a `founder`, each group of the agents' list gets a port that stays when its replicas move. */
    readonly forwarder?: PortForwarder | undefined
    /** With it and a `founder`, each node backs up its voters on a schedule. */
    readonly backups?: BackupStore | undefined
    /** With it and a `founder`, a group can have a CA of its own and a limit on its size. */
    readonly tenants?: TenantHost | undefined
    /**
     * `start` adds the group's settings itself. Then `command` has no flag of the other members, and no difference
     * blocks a vote.
     */
    readonly suppliesSettings?: boolean | undefined
    /** How busy this node is, from 0 to 1. Without it, balancing never waits. */
    cpu?(): Promise<number>
    /** Measures the disk that holds the replicas. Without it, Coterie does not check this node's free space. */
    disk?(): Promise<{ readonly totalBytes: number; readonly freeBytes: number }>
    /**
     * Whether that disk hangs, and a count that rises while it is full. It is called each second, and must not wait for
     * the disk. Coterie marks and rebuilds the replicas in `damaged`, once for each reason, so list one only on
     * physical evidence.
     */
    diskFaults?(): Promise<{
      readonly isHung: boolean
      /** For how long the disk has kept a write waiting, or 0 if that is less than a second. */
      readonly waitMillis?: number | undefined
      readonly timesFull: number
      readonly damaged?: ReadonlyArray<Pick<Replica, "group" | "name"> & { readonly reason: string }> | undefined
    }>
    /**
     * Suspends these replicas' processes, and lets them continue once the disk responds, even if the agent has ended.
     * Coterie calls it for leaders that others can replace, when `waitMillis` has reached 3 s.
     */
    suspendWhileHung?(replicas: ReadonlyArray<Replica>): Promise<void>
  }
>()("@coterie/rebalancer/ReplicaHost") {}
