/** What operators are told about entities. */
import { Schema } from "effect"

/** A report has the first part of a longer key. */
export const keyLengthMax = 1000

/** Why a key needs an operator. */
const EntityProblem = Schema.Struct({
  /** `stuck`: it has not ended after 30 s, or had to be interrupted. `failing`: it has failed 3 times in a row. */
  kind: Schema.Literals(["stuck", "failing"]),
  activity: Schema.Literals(["build", "alarm", "call", "close"]),
  /** What is wrong, in one clause. Its control characters are escaped, as are those of `lastError`. */
  detail: Schema.String
})

/** One key of a kind with entities, as its owner sees it. */
export const EntityStanding = Schema.Struct({
  space: Schema.String,
  key: Schema.String,
  /** Present if the key is longer than the 1,000 characters in `key`. */
  isKeyCut: Schema.optionalKey(Schema.Boolean),
  shard: Schema.Natural,
  owner: Schema.String,
  /** `closed`: the key has no entity in memory now. */
  state: Schema.Literals(["building", "live", "closing", "closed"]),
  /** Time since its entity's build began. */
  ageMs: Schema.optionalKey(Schema.Finite),
  /** How many calls and streams wait for its turn, or for its entity. */
  waiting: Schema.Natural,
  /** The 5 handlers that have run longest. An alarm has the method `alarm`. */
  running: Schema.Array(Schema.Struct({ method: Schema.String, forMs: Schema.Finite })),
  /** About how many calls and alarms its entity has begun in the last minute. */
  recentCalls: Schema.Natural,
  /** Time until its deadline; negative if that has passed. Of a closed key, only the next 5 to 10 min are known. */
  alarmInMs: Schema.optionalKey(Schema.Finite),
  problem: Schema.optionalKey(EntityProblem),
  /** The latest failure of the last 5 min. `failures` counts those in a row, and is 0 after a success. */
  lastError: Schema.optionalKey(
    Schema.Struct({ message: Schema.String, ageMs: Schema.Finite, failures: Schema.Natural })
  )
})
/** One key of a kind with entities, as its owner sees it. */
export type EntityStanding = typeof EntityStanding.Type

/** The entities of one kind. */
export const KindEntityList = Schema.Struct({
  name: Schema.String,
  /** How many entities are in memory. */
  open: Schema.Natural,
  /** How many keys are stuck, and how many are failing. A shard remembers the failures of 1,000 keys. */
  stuck: Schema.Natural,
  failing: Schema.Natural,
  /** The first of those keys: the stuck ones, then those whose build or alarm fails, then the others. */
  troubled: Schema.Array(EntityStanding),
  /** The first of the other keys, by their waiting calls and then by their recent calls. */
  busiest: Schema.Array(EntityStanding)
})
export type KindEntityList = typeof KindEntityList.Type

/** Which entities to list. */
export const EntitySelection = Schema.Struct({
  /** The name of a kind. Default: all kinds. */
  space: Schema.optionalKey(Schema.String),
  /** How many keys each list has at most, 1 to 100. */
  limit: Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 100 })),
  /** Whether to list the busiest keys. For that, each owner looks at all of its entities. */
  busiest: Schema.Boolean
})
/** Which entities to list. */
export type EntitySelection = typeof EntitySelection.Type

/** The keys that are stuck, failing or busiest, for each kind with entities. */
export const EntityList = Schema.Struct({
  kinds: Schema.Array(KindEntityList),
  /** The owners whose entities are missing from `kinds`. `node` is absent if the owners are not known yet. */
  unread: Schema.Array(
    Schema.Struct({ space: Schema.String, node: Schema.optionalKey(Schema.String), reason: Schema.String })
  )
})
/** The keys that are stuck, failing or busiest, for each kind with entities. */
export type EntityList = typeof EntityList.Type

/** `closing`: the entity had not gone after a second. `notOpen`: the key had no entity. */
export const CloseOutcome = Schema.Literals(["closed", "closing", "notOpen"])
export type CloseOutcome = typeof CloseOutcome.Type
