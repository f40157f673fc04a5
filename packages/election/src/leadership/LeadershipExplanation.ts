/** Why a node leads, or why no node does, as one node sees it. Meant for display. */
import { Schema } from "effect"

/** The rule that says why the leader leads, or why there is none. */
export const LeadershipRule = Schema.Literals([
  /** No other member is alive, willing and in contact with a majority. */
  "onlyCandidate",
  /** It is the smallest member that is alive and willing. */
  "mostPreferred",
  /** A smaller member is alive but has not taken over yet; its standing says why. */
  "incumbentKept",
  /** It holds the lease of the store; no member is preferred. */
  "leaseHeld",
  /** It leads until its work has stopped, and then resigns. */
  "handingOver",
  /** The leader is unreachable, sees no majority or is gone, and its votes or its lease must expire first. */
  "waitingForExpiry",
  /**
   * This node does not see a majority of the members alive, so there is no leader, or will be none after the next
   * decision.
   */
  "noQuorum",
  /** No leader: a candidate is waiting for votes. */
  "votesPending",
  /** No leader: this node restarted, and a vote that it granted earlier may still be valid. */
  "bootHold",
  /** No leader: another member is first in line. */
  "waitingForPreferred",
  /** No leader: this node acts at its next poll. */
  "nextMove",
  /** No leader: this node resigned and is not a candidate, and no other node has taken over. */
  "standingBack",
  /** No known leader: the store did not respond to the last call. */
  "storeUnreachable"
])
/** The rule that says why the leader leads, or why there is none. */
export type LeadershipRule = typeof LeadershipRule.Type

/** Why a member leads or does not. */
export const StandingReason = Schema.Literals([
  "leads",
  /** It leads until its work has stopped. */
  "handingOver",
  /** Leadership goes to it next. */
  "successor",
  /** Another member is preferred. */
  "lessPreferred",
  /** It is preferred to the leader, but has not been alive for the whole cooldown. */
  "coolingDown",
  /** It has not been heard from recently. */
  "dead",
  /** It resigned less than one cooldown ago, or cannot save a promise. */
  "unwilling",
  /** It does not see a majority alive, or has restarted and cannot vote yet. */
  "noQuorum",
  /** It is asking for votes. */
  "bidding",
  /** It has restarted and cannot vote yet, even for itself. */
  "bootHold",
  /** It is eligible, and is waiting for its turn. */
  "waiting",
  /** Its list of voters differs from this node's. */
  "otherVoters",
  /** Its strategy or its lease differs from this node's. */
  "otherElection",
  /** The store did not answer its last call. */
  "storeUnreachable"
])
/** Why a member leads or does not. */
export type StandingReason = typeof StandingReason.Type

/** Where one member stands, as far as the node that explains knows. */
export const MemberStanding = Schema.Struct({
  id: Schema.String,
  /**
   * Whether it has granted its vote to the leader. Absent if that is unknown, there is no leader, or the strategy has
   * no votes.
   */
  grants: Schema.optional(Schema.Boolean),
  reason: StandingReason,
  /** The reason as readable text, with the numbers. */
  detail: Schema.String
})
/** Where one member stands, as far as the node that explains knows. */
export type MemberStanding = typeof MemberStanding.Type

/** Who leads and why, and where every known member stands, as one node sees it at one moment. */
export const LeadershipExplanation = Schema.Struct({
  strategy: Schema.Literals(["leasedQuorum", "lease"]),
  /** The node that explains. */
  self: Schema.String,
  /** Absent when this node knows of no leader. */
  leader: Schema.optional(Schema.String),
  term: Schema.Int,
  /**
   * How long the leader leads without another renewal: exact for this node, an upper bound for another. Absent when
   * nobody leads, and for a strategy without leases.
   */
  leaseLeftMillis: Schema.optional(Schema.Finite),
  rule: LeadershipRule,
  /** Every member that this node knows, by id, followed by non-members that have a different configuration. */
  members: Schema.Array(MemberStanding)
})
/** Who leads and why, and where every known member stands, as one node sees it at one moment. */
export type LeadershipExplanation = typeof LeadershipExplanation.Type
