/** What-if plans: where leaders would be under assumptions such as `n3 down` and `zone b +80ms`. */
import { Schema } from "effect"

/**
 * A group's leadership in one scenario. Scores are in ms per operation, and absent while they depend on an unmeasured
 * link.
 */
export const PlacementReport = Schema.Struct({
  /** Absent when it is down. */
  leader: Schema.optional(Schema.String),
  leaderMillis: Schema.optional(Schema.Finite),
  /** The voter that the policy would choose; absent when nobody may lead. */
  best: Schema.optional(Schema.String),
  bestMillis: Schema.optional(Schema.Finite),
  /** No voter reaches a quorum: nothing can be written. */
  quorumLost: Schema.Boolean,
  /** The transfer that the agent would make once its waits are over. */
  target: Schema.optional(Schema.String),
  /** The tag of the `StayReason`, if the agent would make no transfer. */
  reason: Schema.optional(Schema.String)
})
/** A group's leadership in one scenario. */
export type PlacementReport = typeof PlacementReport.Type

/** A group before and after the assumptions. */
export const GroupPlanReport = Schema.Struct({
  group: Schema.String,
  before: PlacementReport,
  after: PlacementReport,
  /** For each voter that is up afterwards, by id: what it costs to lose it too. */
  losses: Schema.Array(
    Schema.Struct({
      voter: Schema.String,
      quorumLost: Schema.Boolean,
      /** How much slower an operation becomes under the best remaining leader, in ms. */
      costMillis: Schema.optional(Schema.Finite)
    })
  )
})
/** A group before and after the assumptions. */
export type GroupPlanReport = typeof GroupPlanReport.Type

/** The text is not a valid assumption. */
export class AssumptionInvalid extends Schema.TaggedError<AssumptionInvalid>()("AssumptionInvalid", {
  text: Schema.String,
  /** The part that is wrong, and where in the text it begins, from 0. */
  part: Schema.String,
  at: Schema.Int,
  /** What would be right. */
  expected: Schema.String
}) {
  override get message(): string {
    return `cannot use "${this.part}" in the assumption "${this.text}"; expected ${this.expected}`
  }
}
