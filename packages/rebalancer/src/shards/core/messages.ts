/**
 * The messages between hosts and the coordinator: plain JSON, in parts that fit a peer call.
 *
 * A host sends a `Renewal` and gets an `Answer`. With an `Ask`, the coordinator tells a process to renew immediately.
 * Orders to start and stop travel only in an `Answer`, so there is only one place where they can be delayed, lost or
 * duplicated. Any process may also report `EndedRuns`.
 */
import type { CopiesReport, HostCopies } from "./copyMessages.ts"

/** Shards with their fencing tokens in one flat list: `[shard, token, shard, token, ...]`. */
export type TokenList = ReadonlyArray<number>

/** What all processes of a kind must agree on, and how the coordinator is to treat it. */
export interface KindSettings {
  readonly name: string
  /** Number of shards; ids are 0 to `shards - 1`. A host with another number is refused. */
  readonly shards: number
  /**
   * Most shards that may be on the move at the same time; those without an owner do not count. Default a tenth of them,
   * at least 1.
   */
  readonly movesAtOnce?: number
  /** How many hosts the first placement waits for; default: it waits for two intervals. */
  readonly expect?: number
}

/** The newest answer that a host got from the coordinator of its term. */
export interface HeardAnswer {
  /** `sentAtMillis` of the renewal that it answered. */
  readonly sentAtMillis: number
  /** `version` of the newest listing that the host took in; 0 for none. */
  readonly version: number
}

/** How busy shards are, by kind of load. */
export interface ShardLoads {
  /** The kinds, in the order of the amounts; the same at all hosts. */
  readonly dimensions: ReadonlyArray<string>
  /** `[shard, amount, amount, ..., shard, amount, ...]`: one amount per kind. */
  readonly amounts: ReadonlyArray<number>
}

/** The one key that causes most of a shard's load. */
export interface HotKey {
  /** Its first 100 characters. */
  readonly key: string
  /** It causes at least this part of the load, from 0.5 to 1. */
  readonly share: number
}

/** The load of one shard over the last seconds. */
export interface ShardUsage {
  readonly shard: number
  /** One amount per kind of load. */
  readonly amounts: ReadonlyArray<number>
  readonly hotKey?: HotKey
}

/** The load of one host over the last seconds. */
export interface HostUsage {
  /** Shards leave only a `busy` host for their load. On an `idle` one their load plays no part at all. */
  readonly level: "idle" | "working" | "busy"
  /** Whether shards may come here for their load. */
  readonly hasRoom: boolean
  /** The kinds of load, and the sums over all its shards in that order. */
  readonly dimensions: ReadonlyArray<string>
  readonly totals: ReadonlyArray<number>
  /** Its busiest shards, the busiest first. */
  readonly shards: ReadonlyArray<ShardUsage>
}

/** A shard whose work keeps failing. */
export interface FailingShard {
  readonly shard: number
  /** Failures in a row. */
  readonly failures: number
  readonly lastError: string
}

/** The calls, streams and forwarded requests that were handled, and those of them whose handler failed. */
export interface CallCounts {
  readonly handled: number
  readonly failed: number
}

/** How the shards of a host are doing. Each report replaces the one before. */
export interface HostReport {
  /** Undefined where shards are placed by count. */
  readonly usage?: HostUsage
  /** Those of the last minute. Undefined when there were none. */
  readonly recentCalls?: CallCounts
  readonly failingCount: number
  /** The first few of the failing shards. */
  readonly failing: ReadonlyArray<FailingShard>
  /** Undefined where shards have no state. */
  readonly copies?: CopiesReport
}

/** How the work of a host's shards is doing at this moment. */
export interface HostWork {
  /** How many shards have neither started nor failed yet, and how many have started. */
  readonly starting: number
  readonly running: number
  /** The first 100 shards whose work has failed and has not started since. */
  readonly failing: ReadonlyArray<number>
}

/**
 * For each shard whose owners have died: how many in a row, how many of those quickly, how long it is still held back,
 * how long the last of them had it, and how long its present owner has.
 */
export type Suspects = ReadonlyArray<
  readonly [shard: number, count: number, quick: number, heldMillis: number, lifeMillis: number, livedMillis: number]
>

/** The part of `Suspects` that a process of 2.0 knows, which counts only quick deaths. */
export type Deaths = ReadonlyArray<readonly [shard: number, count: number, heldMillis: number]>

/** A host asks to keep its shards. Sent every interval, and at once when the coordinator asks or a shard ended. */
export interface Renewal {
  readonly space: KindSettings
  /** This process start: no other has the name, not even of the same node. */
  readonly run: string
  /** The name under which its process can be proven dead. */
  readonly proof?: string
  /** The host's monotonic clock. Leases are counted from here. */
  readonly sentAtMillis: number
  /** The highest term that the host has heard of; it obeys no lower one from here on. 0 for none. */
  readonly term: number
  /** The coordinator that gave out this term, by its `by`; empty when it had none. */
  readonly termBy: string
  /** Undefined until a coordinator of this term answered. */
  readonly heard?: HeardAnswer
  /**
   * Shards that run here and that the coordinator of this term may not know of. A shard that is missing here may run
   * all the same.
   */
  readonly owned: TokenList
  /** Shards that this run no longer owns under these tokens, and never will again. */
  readonly letGo: TokenList
  /** Shards that this run does not own but whose finalizers still run: they must not come back here yet. */
  readonly ending: ReadonlyArray<number>
  /** How much of the table of owners this process has. */
  readonly table: TableVersion
  /** How much it can carry compared with others; 0 for a process that runs no shards and only wants to know who does. */
  readonly capacity: number
  /** Whether its shards are to go elsewhere. */
  readonly draining: boolean
  /** Loads measured since the last renewal, or a part of them. */
  readonly loads?: ShardLoads
  /** Made since the last renewal. */
  readonly report?: HostReport
  /** The failure domain of this process. */
  readonly zone?: string
  /** Undefined where shards have no state. */
  readonly copies?: HostCopies
  readonly work: HostWork
  /** How long this run has lasted. A host that does not say counts as old in a rollout. */
  readonly uptimeMillis?: number
  /** What is left of the `rolloutMillis` that it was told last. */
  readonly rolloutMillis?: number
  /** What it was told last. Only a new coordinator reads it. */
  readonly suspects?: Suspects
  readonly deaths?: Deaths
}

/** A state of the table of owners: versions rise with every change and begin again with every term. */
export interface TableVersion {
  readonly term: number
  readonly version: number
}

/**
 * The shards that a run is leased, as the difference to an earlier listing. What was listed before and is not named
 * here stays as it was.
 */
export interface Listing {
  /** The listing that this one continues; 0 begins again, so that nothing is leased but what is named from here on. */
  readonly since: number
  readonly version: number
  /** Shards to run. */
  readonly run: TokenList
  /** Shards to stop and let go. They stay leased until then. */
  readonly stop: TokenList
}

/** What changed in the table of owners. */
export interface TableChanges {
  readonly since: number
  readonly version: number
  readonly owners: ReadonlyArray<OwnedShards>
}

/** Shards of one owner that have the same token. */
export interface OwnedShards {
  /** Undefined for shards that nobody owns. */
  readonly node?: string
  readonly token: number
  readonly shards: ReadonlyArray<number>
  /** Where shards have state: the nodes whose copies answer reads, the nearest first. */
  readonly readers?: ReadonlyArray<string>
}

/** The coordinator's answer to one renewal. It counts for the run that it names and for nobody else. */
export interface Leases {
  readonly _tag: "Leases"
  readonly term: number
  /** See `Ask`. */
  readonly by?: string
  readonly run: string
  /** `sentAtMillis` of the renewal. */
  readonly sentAtMillis: number
  /** How long a lease lasts, counted from `sentAtMillis`. The host subtracts a guard for clocks that drift. */
  readonly leaseMillis: number
  /** How often to renew. */
  readonly intervalMillis: number
  /**
   * Undefined: nothing is leased, as this host has not heard the latest answers. The next renewal will be answered in
   * full.
   */
  readonly listing?: Listing
  /**
   * From a new coordinator: the shards that the host has not reported yet go to no other host for this long, counted
   * like `leaseMillis`.
   */
  readonly graceMillis?: number
  readonly table: TableChanges
  /** Whether another host may take shards now: a process that stops need not wait for one otherwise. */
  readonly hasOthers: boolean
  /** Whether every shard has an owner and none is to move: a rolling restart may go on. */
  readonly isSettled: boolean
  /** `isSettled`, and this host's work has started. */
  readonly isReady: boolean
  /** To the new hosts of a rollout: how long it lasts if no other host starts or stops. */
  readonly rolloutMillis?: number
  /** For the next coordinator. */
  readonly suspects?: Suspects
  readonly deaths?: Deaths
  /** Whether there is more to tell than fits: the host renews again at once. */
  readonly more: boolean
  /** Which copies to keep: one letter of `copyRole` per shard. Undefined for a host without copies. */
  readonly roles?: string
}

/** Why a host gets no shards. */
export type RefusalReason =
  /** The kind has another number of shards at the hosts that were there first. */
  { readonly _tag: "OtherCount"; readonly shards: number; readonly expected: number }

/** The coordinator does not serve this host; it asks again every interval. */
export interface RenewalRefusal {
  readonly _tag: "Refusal"
  readonly term: number
  /** See `Ask`. */
  readonly by?: string
  readonly run: string
  readonly sentAtMillis: number
  readonly reason: RefusalReason
}

/** What the coordinator answers to a renewal. */
export type Answer = Leases | RenewalRefusal

/** The proven end of a process. */
export interface ProvenDeath {
  /** See `Renewal`. */
  readonly proof: string
  /** Whether the witness has started since the death. If not, the process has only just died. */
  readonly isBeforeStart: boolean
  /** Whether no shard had started in that process during its last 10 s. */
  readonly wasSettled: boolean
}

/** Runs that hold no lease, and never will. The coordinator ignores those that it does not know. */
export interface EndedRuns {
  readonly deaths: ReadonlyArray<ProvenDeath>
  /** The runs that have stopped in order. */
  readonly stopped: ReadonlyArray<string>
}

/** The coordinator wants a process to renew all its kinds at once; it also tells who coordinates. */
export interface Ask {
  readonly term: number
  /**
   * Names the coordinator, because a store that forgets gives a term out twice. Undefined from coordinators of earlier
   * releases.
   */
  readonly by?: string
}
