/**
 * Agents send each other leader changes and their causes in this format. A later version may only add fields, and they
 * must be optional.
 */
import { Schema } from "effect"

/** Why leadership moved. */
export const LeaderCause = Schema.Struct({
  /**
   * `operator`: an operator requested it; `locality`: an agent found a better place; `drain`: the old leader's node is
   * draining; `pin`: the group returned to its pinned replica. Later versions may add kinds.
   */
  kind: Schema.String,
  /** Who asked, such as `alice@127.0.0.1`, and why, as far as they said so. */
  who: Schema.optionalKey(Schema.String),
  reason: Schema.optionalKey(Schema.String)
})
export type LeaderCause = typeof LeaderCause.Type

/** A transfer that an agent has asked for. */
export const HandOver = Schema.Struct({
  /** A group of the engine; absent for the agents' own leadership. */
  group: Schema.optionalKey(Schema.String),
  /** Who is to lead; absent where the engine chooses. */
  to: Schema.optionalKey(Schema.String),
  /** The term that it led to, once that is known. */
  term: Schema.optionalKey(Schema.Finite),
  /** The term in which it was asked for; set when it has ended and `term` is not known. */
  fromTerm: Schema.optionalKey(Schema.Finite),
  cause: LeaderCause
})
export type HandOver = typeof HandOver.Type

/** A change of leader. */
export const LeaderChange = Schema.Struct({
  /** A group of the engine; absent for the agents' own leader. */
  group: Schema.optionalKey(Schema.String),
  /** Who led before, as far as that was known. */
  from: Schema.optionalKey(Schema.String),
  to: Schema.String,
  term: Schema.optionalKey(Schema.Finite),
  /** Absent if no transfer was requested: the leader was lost, or resigned. */
  cause: Schema.optionalKey(LeaderCause)
})
export type LeaderChange = typeof LeaderChange.Type
