/**
 * A reading is a snapshot of a whole engine: its members, its replicas, and the findings that are specific to that
 * engine. It has the same form for every engine, so they all share one diagnosis. Agents send it to each other, so a
 * later version may only add optional fields.
 */
import { Schema } from "effect"

/** Why a member is not responding. `unknown` if there is no evidence for any other cause. */
export const SilenceCause = Schema.Literals([
  "refused",
  "timedOut",
  "nameNotFound",
  "certificate",
  "login",
  "loading",
  "staleAddress",
  "otherCluster",
  "unknown"
])
/** Why a member is not responding. */
export type SilenceCause = typeof SilenceCause.Type

/** Why a member is not responding, with the error that the network or the engine reported. */
export const MemberSilence = Schema.Struct({
  cause: SilenceCause,
  detail: Schema.String,
  /** Only its peer port was tried, because its client address is unknown. So it may still be running. */
  isOfPeerPort: Schema.optional(Schema.Boolean)
})
/** Why a member is not responding. */
export type MemberSilence = typeof MemberSilence.Type

/** A node that the cluster counts as its own, running or not. */
export const EngineMember = Schema.Struct({
  /** Unique, and accepted by `drain`, `decommission` and `ok-to-stop`. */
  name: Schema.String,
  /** Other names that operators may use for it, such as its id. */
  aliases: Schema.optional(Schema.Array(Schema.String)),
  /** Where clients reach it, as host:port or a URL without credentials. */
  address: Schema.optional(Schema.String),
  /** Default: the host of `address`. */
  host: Schema.optional(Schema.String),
  /**
   * The IP addresses of its host, if that is a name; empty if the name does not resolve. Coterie fills this in, so a
   * driver need not.
   */
  hostAddresses: Schema.optional(Schema.Array(Schema.String)),
  /** If members spell one host in several ways, the spelling that stands for all of them. Coterie fills this in too. */
  canonicalHost: Schema.optional(Schema.String),
  zone: Schema.optional(Schema.String),
  /** On a platform, the node that runs it. Coterie fills this in too. */
  node: Schema.optional(Schema.String),
  /** On a platform, why its own host keeps it stopped, and what ends that. Coterie fills this in too. */
  hold: Schema.optional(Schema.String),
  version: Schema.optional(Schema.String),
  /** The engine's own term for the member, such as "primary" or "Sentinel". Set only if it does not depend on the group. */
  role: Schema.optional(Schema.String),
  /** For a replica: the address that it replicates from, and how many bytes it is behind its primary. */
  replication: Schema.optional(Schema.Struct({ source: Schema.String, lagBytes: Schema.optional(Schema.Finite) })),
  /** Changes with each start of its process. Absent while it is not responding, or if the engine does not report it. */
  runId: Schema.optional(Schema.String),
  /** With `readsData`: the settings that a restart may forget, by name and without secrets. A restart names each change. */
  settings: Schema.optional(Schema.Record(Schema.String, Schema.String)),
  /** For some of `settings`, how well the value protects the data. A restart stops if a change lowers that number. */
  protection: Schema.optional(Schema.Record(Schema.String, Schema.Finite)),
  /** Absent if the member responds. */
  silence: Schema.optional(MemberSilence),
  /**
   * For a member that is not responding, or cannot be asked: whether the other members can still reach it. Absent if
   * the engine does not report that.
   */
  isReachedByPeers: Schema.optional(Schema.Boolean),
  /**
   * For a member that is not responding: the fault is on the path from here. Only the given address responds, and the
   * others report this member as up.
   */
  isOutOfReach: Schema.optional(Schema.Boolean),
  /** The size of its data, and the size at which it refuses writes or evicts, if it has such a limit. */
  storage: Schema.optional(Schema.Struct({ usedBytes: Schema.Finite, limitBytes: Schema.optional(Schema.Finite) })),
  /** The shell command that removes it if it is gone for good, for cases that Coterie's `decommission` does not cover. */
  removeCommand: Schema.optional(Schema.String),
  /** For a member that is not responding: what to do, if the usual advice to start or remove it would do harm. */
  remedy: Schema.optional(Schema.String)
})
/** A node that the cluster counts as its own. */
export type EngineMember = typeof EngineMember.Type

/** One member's replica of a group. The leader has one too. */
export const ReplicaCopy = Schema.Struct({
  member: Schema.String,
  /** A voter, or a replica that may be promoted. */
  canLead: Schema.Boolean,
  /**
   * - `current`: it follows the leader and is caught up, or leads.
   * - `behind`: it runs and is connected, but is still catching up.
   * - `cutOff`: it runs, but does not follow the group's leader.
   * - `down`: it takes no part.
   * - `unknown`: the reader could not find out; `unchecked` says why.
   */
  state: Schema.Literals(["current", "behind", "cutOff", "down", "unknown"]),
  /** The member that this replica considers the leader, if that is not the group's `leader`. */
  follows: Schema.optional(Schema.String),
  /** A follower that has failed a linearizable read while a majority of the voters served one. */
  failsReads: Schema.optional(Schema.Boolean),
  /** The replica through which it gets the leader's writes. Such a replica does not count towards `copiesMin`. */
  source: Schema.optional(Schema.String),
  /** If the engine chooses the next leader, it prefers the lowest rank. Absent for a replica that it would never choose. */
  rank: Schema.optional(Schema.Finite),
  /**
   * Why it would fail to take over, or would fail as the leader. `reason` continues a sentence that begins with its
   * member's name.
   */
  unfit: Schema.optional(
    Schema.Struct({
      reason: Schema.String,
      /** It ends by itself, like the wait between two elections. */
      isTemporary: Schema.optional(Schema.Boolean)
    })
  ),
  /**
   * Why it should get a handover only if no other replica can. It continues a sentence that begins with its member's
   * name.
   */
  lastResort: Schema.optional(Schema.String),
  /**
   * For a learner: the names of the settings that matter, in which it differs from every voter. Absent if the reader
   * found none.
   */
  differsIn: Schema.optional(Schema.Array(Schema.String)),
  /** It lives only in memory, so its member comes back without it. */
  isVolatile: Schema.optional(Schema.Boolean),
  /** The reader could not find out whether it is saved; `unchecked` says why. */
  mayBeVolatile: Schema.optional(Schema.Boolean),
  /**
   * The number of keys, for a key-value store that has no `position`. A restart compares the counts before and after it
   * stops a leader.
   */
  keys: Schema.optional(
    Schema.Struct({
      total: Schema.Finite,
      withoutExpiry: Schema.Finite,
      /** Evictions, and calls of commands that can remove a key, since the process started. */
      removals: Schema.Finite,
      /** How many keys the process loaded when it started, if it reports that. */
      loaded: Schema.optional(Schema.Finite)
    })
  )
})
/** One member's replica of a group. */
export type ReplicaCopy = typeof ReplicaCopy.Type

/** Data, or a vote, that members hold together: a Raft group, a stream with any number of replicas, a shard. */
export const ReplicaGroup = Schema.Struct({
  /** The noun for sentences, whose plural ends in "s": "group", "stream", "shard". */
  kind: Schema.String,
  /** Unique within its kind. */
  name: Schema.String,
  /**
   * - `quorum`: it works while a majority of the replicas that can lead is up.
   * - `promotion`: it works while its leader is up, or a current replica that can lead takes over.
   * - `vote`: as `quorum`, but it has neither data nor a leader, like the vote of a Valkey Cluster's primaries.
   */
  rule: Schema.Literals(["quorum", "promotion", "vote"]),
  /** Absent while it has none. */
  leader: Schema.optional(Schema.String),
  /** Rises with each change of leader. Only with `promotion`, where the engine counts them. */
  term: Schema.optional(Schema.Finite),
  copies: Schema.Array(ReplicaCopy),
  /** A number that falls only when data is lost. A restart checks it after each turn. */
  position: Schema.optional(
    Schema.Struct({
      /** What the engine calls it, such as "revision". */
      name: Schema.String,
      /** Absent while it cannot be read. */
      value: Schema.optional(Schema.Finite),
      /** Differs once a user has deleted the group and created it again. */
      created: Schema.optional(Schema.String)
    })
  ),
  /** With `vote`: it also needs this many votes, if that is more than a majority. */
  votesMin: Schema.optional(Schema.Finite),
  /** With `vote`: only a failover needs it, so its loss is not an outage. */
  isForFailOver: Schema.optional(Schema.Boolean),
  /** With `promotion`: it takes writes only while this many replicas take part, the leader's included. Default 1. */
  copiesMin: Schema.optional(Schema.Finite),
  /** It has no leader that serves, and the engine is about to choose one by itself. */
  isFailingOver: Schema.optional(Schema.Boolean),
  /** With `isFailingOver`: the longest time that this takes, from the loss of the leader. Default 30 s. */
  failOverMillis: Schema.optional(Schema.Finite),
  /** All its replicas live only in memory, like a stream with memory storage. */
  isVolatile: Schema.optional(Schema.Boolean),
  /** The remedy while it has no quorum. */
  recovery: Schema.optional(Schema.String),
  /** The members that could hold a replica that can lead. Default: those that hold a replica now. */
  candidates: Schema.optional(Schema.Array(Schema.String))
})
/** Data, or a vote, that members hold together. */
export type ReplicaGroup = typeof ReplicaGroup.Type

/** A finding tells an operator about a problem to fix, or a fact to know. */
export const Finding = Schema.Struct({
  /** Identifies the kind of finding in the manual, in JSON and in metric labels, such as "etcd.noSpace". */
  code: Schema.String,
  /** An `outage` fails clients now. Outages and problems make the verdict degraded; notes don't. */
  level: Schema.Literals(["outage", "problem", "note"]),
  /** The members that it is about. */
  members: Schema.Array(Schema.String),
  /** The group or setting that it is about, if several findings can have the same code and members. */
  subject: Schema.optional(Schema.String),
  /** Which feature reports it, if several share its code. `CODE:SOURCE` mutes the findings of one of them. */
  source: Schema.optional(Schema.String),
  /** What is wrong. The text stays the same while the finding lasts, so it contains no changing figures. */
  summary: Schema.String,
  /** What to do; set only if the cause is known. With `command`, it introduces the command. */
  remedy: Schema.optional(Schema.String),
  /** A shell command that fixes the problem, and runs without editing. */
  command: Schema.optional(Schema.String),
  /** For a finding about a member that is not responding: the cause. */
  cause: Schema.optional(SilenceCause),
  /**
   * What `ok-to-stop` must not rely on while the finding lasts.
   *
   * - `copy`: the replicas on `members` cannot stand in for others: they differ, are damaged, or would fail as the
   *   leader.
   * - `link`: the first of `members` has no connection to the rest of them, or if it stands alone, to some other
   *   member.
   * - `view`: the reading shows only part of the cluster. Unreachable `members` may well be running, and have a quorum.
   */
  impairs: Schema.optional(Schema.Literals(["copy", "link", "view"])),
  /** For a fault in the data of `members`: how it shows, and the members that were compared and don't share it. */
  evidence: Schema.optional(
    Schema.Struct({
      kind: Schema.Literals(["corrupt", "failedWrites", "differs"]),
      witnesses: Schema.Array(Schema.String)
    })
  ),
  /** Its `members` work now, but would not follow a leader after a restart or a failover. */
  blocksRejoin: Schema.optional(Schema.Boolean),
  /**
   * How it bears on a stop. Default: an outage blocks every stop, and other findings count only by `impairs` and
   * `blocksRejoin`.
   *
   * - `unsafe`: its `members` must not stop, because their stop or their next start would do harm.
   * - `unsafeAsLeader`: the same, but only while they lead a group.
   * - `safe`: a stop cannot worsen it, so it blocks none.
   * - `tolerated`: as `safe`, and a restart goes on when it appears, because no setting of a member causes it.
   */
  atStop: Schema.optional(Schema.Literals(["unsafe", "unsafeAsLeader", "safe", "tolerated"])),
  /** A rolling change of a setting causes it until the last member has restarted, so a restart judges it only then. */
  isJudgedLast: Schema.optional(Schema.Boolean),
  /**
   * `--ignore` lets a stop go ahead in spite of it. Set it only if that risks neither a majority nor data, or if the
   * finding rests on the flags of a running process, which the operator may have changed since.
   */
  isWaivable: Schema.optional(Schema.Boolean),
  /**
   * The codes of its consequences for the same members and subject, which the diagnosis leaves out. By default, a
   * problem explains why its members' replicas lag. With a `cause`, it always explains why they are not responding.
   */
  explains: Schema.optional(Schema.Array(Schema.String)),
  /** The codes of its consequences at any member. */
  explainsAll: Schema.optional(Schema.Array(Schema.String)),
  /** For a note about a state that should be temporary: it becomes a problem once it has lasted this long. */
  problemAfterMillis: Schema.optional(Schema.Finite),
  /** With `problemAfterMillis`: the note becomes an outage instead. */
  becomesOutage: Schema.optional(Schema.Boolean)
})
/** A finding tells an operator about a problem to fix, or a fact to know. */
export type Finding = typeof Finding.Type

const MemberNames = Schema.optional(Schema.Array(Schema.String))

/** Something that a reading could not check. */
export const Unchecked = Schema.Struct({
  /** Such as "the servers' disk space". */
  what: Schema.String,
  /** The permission or the setting that it needs, such as "the system account". */
  needs: Schema.String,
  /** No reading checks it, or the user cannot change that. Only `--verbose` and JSON show it. */
  isLimit: Schema.optional(Schema.Boolean),
  /** Whether it keeps the reading from showing that the replicas have the same data. Default: true, unless `isLimit`. */
  missesComparison: Schema.optional(Schema.Boolean),
  /** A failover depends on it, so `check` does not claim that the cluster survives a loss. */
  isOfFailOver: Schema.optional(Schema.Boolean),
  /** The steps that depend on it, each with the members that it concerns. They are refused without `--accept-unchecked`. */
  blocks: Schema.optional(
    Schema.Struct({
      /** Stopping one of these members while it runs. */
      stop: MemberNames,
      /** Stopping one of these members while it leads a group, so that the engine must replace it. */
      failover: MemberNames,
      /** Handing a group over from or to one of these members. */
      handover: MemberNames
    })
  )
})
/** Something that a reading could not check. */
export type Unchecked = typeof Unchecked.Type

/** A reading holds what an engine's members report about themselves and each other. Taking a reading writes nothing. */
export const EngineReading = Schema.Struct({
  members: Schema.Array(EngineMember),
  groups: Schema.Array(ReplicaGroup),
  /**
   * What the engine's own rules found. Unreachable members, lost quorums, lagging replicas and shared hosts are derived
   * from the fields above.
   */
  findings: Schema.Array(Finding),
  unchecked: Schema.Array(Unchecked)
})
/** A reading holds what an engine's members report about themselves and each other. */
export type EngineReading = typeof EngineReading.Type
