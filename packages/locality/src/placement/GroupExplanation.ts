/** Why a group's leader is where it is: the numbers, the deciding rule, and what blocks a better placement. */
import { Schema } from "effect"

import { PolicyName } from "../LocalityOptions.ts"
import { LocalityAction, LocalityMode } from "./PlacementDecision.ts"

/**
 * Why a voter may not become the leader: it does not respond, is draining, is excluded, is behind, or was not reached
 * recently.
 */
export const VoterObstacle = Schema.Literals(["away", "draining", "excluded", "lagging", "failedLately"])
/** Why a voter may not be given leadership. */
export type VoterObstacle = typeof VoterObstacle.Type

/**
 * How a voter would perform as the leader, in ms per operation. A voter that is down is scored as if it were back, and
 * a number is left out while it depends on an unmeasured link.
 */
export const VoterExplanation = Schema.Struct({
  id: Schema.String,
  /** Round trip from the local engine node; absent for that node, and where it was not measured. */
  rttMillis: Schema.optional(Schema.Finite),
  /** T: the clients' latency to it. */
  clientMillis: Schema.optional(Schema.Finite),
  /** C: its round trip to a quorum. */
  commitMillis: Schema.optional(Schema.Finite),
  /** P: the cost of leading from here, apart from distance. */
  penaltyMillis: Schema.optional(Schema.Finite),
  /** S = T + rho C + P: what an operation is expected to cost. */
  scoreMillis: Schema.optional(Schema.Finite),
  /** Absent if it may lead, and if this node does not check. */
  obstacle: Schema.optional(VoterObstacle)
})
/** A voter as leader. */
export type VoterExplanation = typeof VoterExplanation.Type

/** Why a group's leadership is where it is. */
export const GroupExplanation = Schema.Struct({
  group: Schema.String,
  self: Schema.optional(Schema.String),
  leader: Schema.optional(Schema.String),
  term: Schema.optional(Schema.Finite),
  policy: PolicyName,
  mode: LocalityMode,
  /** One sentence for a person, such as "would gain 231 ms per write at n2; blocked: settling, 41 s left". */
  summary: Schema.String,
  /**
   * The newest decision's action; the tag of its reason, or of its outcome, names the rule that fired. Waits are what
   * is left of them now.
   */
  action: LocalityAction,
  /** Whole ms since that decision. */
  decidedAgoMillis: Schema.Finite,
  /**
   * The voter that the policy would choose, including the leader and ignoring what blocks a move. Absent if that is not
   * known.
   */
  best: Schema.optional(Schema.String),
  /** What `best` is certain to save, in ms per operation. */
  gainMillis: Schema.optional(Schema.Finite),
  /** What `best` would have to save to justify a move. */
  neededMillis: Schema.optional(Schema.Finite),
  /** Sorted by id; with numbers only where this node leads. Empty when the engine could not be read. */
  voters: Schema.Array(VoterExplanation)
})
/** Why a group's leadership is where it is. */
export type GroupExplanation = typeof GroupExplanation.Type

/** Nothing was decided about the group yet, or the engine does not have it. */
export class NotDecided extends Schema.TaggedError<NotDecided>()("NotDecided", {
  group: Schema.String,
  /** Groups with a decision, at most 20. */
  known: Schema.Array(Schema.String),
  /** The time until the engine is next asked for its groups, while it has reported none. */
  remainingMillis: Schema.optional(Schema.Finite),
  /** Why the engine reported no groups when it was last asked. */
  detail: Schema.optional(Schema.String)
}) {
  override get message(): string {
    const { detail, group, known, remainingMillis } = this
    const start = `no decision about group ${group} yet`
    if (remainingMillis === undefined)
      return `group ${group} is unknown, or has no decision yet; there are decisions about: ${known.join(", ") || "none"}`
    const seconds = Math.max(1, Math.ceil(remainingMillis / 1000))
    return detail === undefined
      ? `${start}; the first evaluation of the engine's groups starts within ${seconds} s`
      : `${start}; the engine does not list its groups (${detail}), next attempt in ${seconds} s`
  }
}
