/** What `ShardDirectory` and the routes over it tell about shards. */
import { Schema } from "effect"

/**
 * How far a copy of a shard's state has come. `behind` and `warm` ones answer reads; a `failing` one could not be
 * loaded so far.
 */
const CopyState = Schema.Literals(["waiting", "loading", "failing", "behind", "warm"])

/** One copy of a shard's state. */
const ShardCopy = Schema.Struct({
  node: Schema.String,
  zone: Schema.optionalKey(Schema.String),
  /**
   * A `learner` loads in order to take over, the `next` owner is about to, and a `spare` stays until other copies are
   * warm.
   */
  role: Schema.Literals(["owner", "next", "learner", "standby", "spare"]),
  state: CopyState,
  /** When its process last reported, the copy had every write that was older than this. Absent until it is loaded. */
  ageMs: Schema.optionalKey(Schema.Finite),
  /** Absent unless its latest `open` or `catchUp` failed. */
  lastError: Schema.optionalKey(Schema.String)
})

/** The copies of all shards of one name. */
const KindCopies = Schema.Struct({
  /** How many standbys each shard should have. */
  standbys: Schema.Natural,
  withoutWarmStandby: Schema.Natural,
  /** How many moves wait for their target to get warm, and the first 20 of them. */
  warmingUp: Schema.Natural,
  moves: Schema.Array(
    Schema.Struct({
      shard: Schema.Natural,
      from: Schema.String,
      to: Schema.String,
      state: CopyState,
      isDrain: Schema.Boolean,
      waitedMs: Schema.Finite
    })
  ),
  /** The first 20 copies whose latest `open` or `catchUp` failed. */
  errors: Schema.Array(Schema.Struct({ shard: Schema.Natural, node: Schema.String, lastError: Schema.String }))
})

/** A process that takes part in shards of one name. */
export const ShardProcess = Schema.Struct({
  node: Schema.String,
  /**
   * `active` ones give and take shards, `draining` ones only give; `suspect` ones do not respond, and keep shards until
   * their leases end.
   */
  condition: Schema.Literals(["active", "draining", "suspect"]),
  /** Present while the process is unready because shards fail there or cannot be loaded, as with a broken release. */
  isFailing: Schema.optionalKey(Schema.Boolean),
  /**
   * How many calls its handlers ended in the last minute, and in how many of them they failed. Absent when there were
   * none.
   */
  recentCalls: Schema.optionalKey(Schema.Struct({ handled: Schema.Natural, failed: Schema.Natural })),
  /** 0 for a process that runs no shards. */
  capacity: Schema.Finite,
  /** How many shards it owns. */
  shards: Schema.Natural,
  /** What they load it with, in the order of `dimensions`. */
  loads: Schema.Array(Schema.Finite),
  zone: Schema.optionalKey(Schema.String),
  /**
   * How many copies it has in each state, those of its own shards included, and the age of the oldest. Absent for a
   * process without state.
   */
  copies: Schema.optionalKey(
    Schema.Struct({
      waiting: Schema.Natural,
      loading: Schema.Natural,
      failing: Schema.Natural,
      behind: Schema.Natural,
      warm: Schema.Natural,
      oldestAgeMs: Schema.optionalKey(Schema.Finite)
    })
  )
})

/** Shards that came to one owner at about the same time and for the same reason. */
export const ShardArrival = Schema.Struct({
  /** Absent for shards that lost their owner and have no other yet. */
  owner: Schema.optionalKey(Schema.String),
  count: Schema.Natural,
  /** The first 10 of them. */
  shards: Schema.Array(Schema.Natural),
  ageMs: Schema.Finite,
  /** Why, in one clause. */
  reason: Schema.String
})
/** Shards that came to one owner at about the same time and for the same reason. */
export type ShardArrival = typeof ShardArrival.Type

/** How the work of a shard keeps failing. */
const ShardFailure = Schema.Struct({
  /** Failures in a row; 0 for work that is stuck before it answers calls. */
  failures: Schema.Natural,
  lastError: Schema.String
})

/** A summary of the shards of one name. */
export const ShardSpace = Schema.Struct({
  name: Schema.String,
  shards: Schema.Natural,
  /** Shards that nobody owns. */
  unowned: Schema.Natural,
  /** Shards that are to go to another process. */
  moving: Schema.Natural,
  /** Every shard has an owner and stays there. */
  isSettled: Schema.Boolean,
  /**
   * Present while a new coordinator waits for reports, so that processes and owners may be missing here: how much
   * longer it waits at most.
   */
  collectingMs: Schema.optionalKey(Schema.Finite),
  /** Kinds of load: `shards` until the processes measure others. */
  dimensions: Schema.Array(Schema.String),
  processes: Schema.Array(ShardProcess),
  /** What changed last, newest first; 10 at most. */
  arrivals: Schema.Array(ShardArrival),
  /** Absent where shards have no state. */
  copies: Schema.optionalKey(KindCopies),
  /** How many shards have work that keeps failing, and the first 20 of them; absent while there is none. */
  failing: Schema.optionalKey(
    Schema.Struct({
      count: Schema.Natural,
      shards: Schema.Array(Schema.Struct({ shard: Schema.Natural, owner: Schema.String, ...ShardFailure.fields }))
    })
  )
})
/** A summary of the shards of one name. */
export type ShardSpace = typeof ShardSpace.Type

/** Where one shard is, as `ShardDirectory` lists it. */
export const ShardPlace = Schema.Struct({
  shard: Schema.Natural,
  /** Absent while nobody owns it. */
  owner: Schema.optionalKey(Schema.String),
  /** Fencing token of its owner. */
  token: Schema.optionalKey(Schema.Natural),
  /** Time since it has this owner, or none, as far as the present coordinator knows. */
  ageMs: Schema.Finite,
  /** Why it is there, in one clause. */
  reason: Schema.String,
  /** Which process gets it next; absent while it stays. */
  next: Schema.optionalKey(Schema.String),
  /** In the order of `dimensions`. Measured loads are 0 unless the shard is among the 32 busiest of its process. */
  loads: Schema.Array(Schema.Finite),
  /** Absent unless its work keeps failing. */
  failing: Schema.optionalKey(ShardFailure),
  /** The copies of its state, the owner's first. Absent where shards have no state. */
  copies: Schema.optionalKey(Schema.Array(ShardCopy))
})
/** Where one shard is, as `ShardDirectory` lists it. */
export type ShardPlace = typeof ShardPlace.Type

/** Which shards of a name to list. */
export const ShardSelection = Schema.Struct({
  space: Schema.String,
  /** `number`: from 0 on; `newest`: the latest moves first; `hottest`: the largest loads first. */
  order: Schema.Literals(["number", "newest", "hottest"]),
  /** How many to pass over. */
  from: Schema.Natural,
  /** How many at most, 1 to 1000. */
  limit: Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 1000 }))
})
/** Which shards of a name to list. */
export type ShardSelection = typeof ShardSelection.Type

/** A shard by its number or by a key. The name may be left out where there is only one. */
export const ShardWanted = Schema.Struct({
  space: Schema.optionalKey(Schema.String),
  which: Schema.Union([Schema.Struct({ key: Schema.String }), Schema.Struct({ shard: Schema.Natural })])
})
/** A shard by its number or by a key. */
export type ShardWanted = typeof ShardWanted.Type

/** A selection of the shards of one name, each with its place. */
export const ShardList = Schema.Struct({ space: ShardSpace, shards: Schema.Array(ShardPlace) })
/** Some shards of one name. */
export type ShardList = typeof ShardList.Type

/** One shard, with sentences that say why it is there and what will happen to it. */
export const ExplainedShard = Schema.Struct({
  space: Schema.String,
  ...ShardPlace.fields,
  sentences: Schema.Array(Schema.String)
})
/** One shard, with sentences that say why it is there and what will happen to it. */
export type ExplainedShard = typeof ExplainedShard.Type

/** There is no coordinator, or it is unreachable. Try again. */
export class DirectoryUnavailable extends Schema.TaggedError<DirectoryUnavailable>()("DirectoryUnavailable", {
  detail: Schema.String
}) {
  override get message(): string {
    return this.detail
  }
}

/** There are no such shards; `detail` names those that there are. */
export class ShardsUnknown extends Schema.TaggedError<ShardsUnknown>()("ShardsUnknown", {
  detail: Schema.String
}) {
  override get message(): string {
    return this.detail
  }
}
