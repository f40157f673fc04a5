/** What operators are told about entities. */
import { Schema } from "effect"

/** A report has the first part of a longer key. */
export const keyLengthMax = 1000

/** Why a key needs an operator. */
const EntityProblem = Schema.Struct({
  /** `stuck`: it has not ended after 30 s, or had to be interrupted. `failing`: it has failed 3 times in a row. */
  kind: Schema.Literals(["stuck", "failing"]),
  activity: Schema.Literals(["build", "alarm", "call", "close"]),
  /** What is wrong, in one clause. */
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
  /** The latest failure of the last 5 min. */
  lastError: Schema.optionalKey(Schema.Struct({ message: Schema.String, ageMs: Schema.Finite }))
})
/** One key of a kind with entities, as its owner sees it. */
export type EntityStanding = typeof EntityStanding.Type
