/**
 * What the reconciler decided about one group in one pass, and why. A decision to do nothing has a reason too.
 *
 * The tags of reasons and outcomes are also the metric labels, so the same search term works everywhere.
 */
import { Schema } from "effect"

/** `advise` computes everything and never calls a transfer; `act` transfers leadership. */
export const LocalityMode = Schema.Literals(["advise", "act"])
/** Whether the reconciler only advises or acts. */
export type LocalityMode = typeof LocalityMode.Type

/** Why a call to the engine brought no answer: the reason of `ConsensusError`, or `Defect` for a driver that broke. */
export const EngineErrorKind = Schema.Literals([
  "UnknownGroup",
  "NotLeader",
  "StaleTerm",
  "UnknownTarget",
  "NotEligible",
  "AlreadyLeader",
  "TransferInProgress",
  "TimedOut",
  "Unauthorized",
  "Unsupported",
  "Unavailable",
  "ProtocolViolation",
  "Defect"
])
/** Why a call to the engine brought no answer. */
export type EngineErrorKind = typeof EngineErrorKind.Type

const engineFailure = {
  kind: EngineErrorKind,
  /** One sentence for a person, at most 300 characters. */
  detail: Schema.String
}

/** A transfer that is wanted, and how long it must still wait. */
const waiting = {
  target: Schema.String,
  gainMillis: Schema.Finite,
  remainingMillis: Schema.Finite
}

const lacking = {
  /** Links between replicas, each once, by the ids of its ends; their agents are asked to probe them. */
  links: Schema.Array(
    Schema.Struct({
      from: Schema.String,
      to: Schema.String,
      /** True where no agent has told of either end, so that nobody can measure it. */
      noAgent: Schema.optional(Schema.Literal(true))
    })
  ),
  /** How long measurements may still take; absent when they should have come by now. */
  remainingMillis: Schema.optional(Schema.Finite)
}

/** Why leadership stays where it is. */
export const StayReason = Schema.TaggedUnion({
  /** The local engine node does not lead: the agent beside the leader decides. */
  notLeader: { leader: Schema.optional(Schema.String) },
  /** The engine is between leaders, or a transfer is in progress. */
  electing: {},
  /** The leader or its term changed between measuring and acting, or too recently for a transfer. */
  settling: {
    target: Schema.optional(Schema.String),
    gainMillis: Schema.optional(Schema.Finite),
    remainingMillis: Schema.optional(Schema.Finite)
  },
  /** There is no other voter. */
  singleVoter: {},
  /** A voter did not respond to the engine, or to any probe of the round. Nothing is moved while a voter is unreachable. */
  voterUnreachable: { voters: Schema.Array(Schema.Struct({ id: Schema.String, detail: Schema.String })) },
  /** The nearest voter is near enough. */
  withinThreshold: {
    nearest: Schema.String,
    nearestMillis: Schema.Finite,
    thresholdMillis: Schema.Finite
  },
  /** The policy would transfer, but this group had an attempt lately. */
  cooldown: waiting,
  /** The agent is paused. */
  paused: {},
  /** One more lost voter would stop the group, so no voluntary transfer is made. */
  noSpare: { alive: Schema.Int, needed: Schema.Int },
  /** No other voter may lead, or the chosen one may not. */
  noTarget: { detail: Schema.String },
  /** The decision needs these links, but they were measured in too few rounds, or never. */
  insufficientData: {
    ...lacking,
    /** What the program lacks, if waiting will not help. */
    detail: Schema.optional(Schema.String)
  },
  /** The decision needs these links, but they were measured too long ago. */
  staleData: lacking,
  /** No voter is better by enough; `best` is the leader itself when none is better at all. */
  gainTooSmall: { best: Schema.String, gainMillis: Schema.Finite, neededMillis: Schema.Finite },
  /**
   * The most preferred eligible voter already leads. `assigned` is true if a balancer or an operator prefers it, though
   * another may be faster.
   */
  preferred: { assigned: Schema.optional(Schema.Literal(true)) },
  /** The policy would transfer, but has not wanted the same target for long enough. */
  notPersistent: { ...waiting, evaluations: Schema.Int },
  /**
   * The group was moved too often in the last 24 h (`budget`), or a transfer cost more than it could win back
   * (`payback`); the wait ends by time or by `forgetAttempts`.
   */
  frozen: { ...waiting, cause: Schema.Literals(["budget", "payback"]) },
  /** The node is draining, but an evacuation of the group was attempted just now. */
  draining: { remainingMillis: Schema.Finite },
  /** The policy would transfer, but the mode is `advise`. */
  advised: { target: Schema.String, gainMillis: Schema.Finite },
  /** The engine could not be read; `operation` is the call that failed. */
  engineError: { operation: Schema.String, ...engineFailure }
})
/** Why leadership stays where it is. */
export type StayReason = typeof StayReason.Type

/** Who leads after a transfer was called, read back from the engine. */
export const HandOverOutcome = Schema.TaggedUnion({
  /** The target leads. */
  moved: { term: Schema.optional(Schema.Finite) },
  /** A replica other than the target leads. */
  movedElsewhere: { leader: Schema.String, term: Schema.optional(Schema.Finite) },
  /** The old leader still leads, or leads again. */
  unchanged: {},
  /** No leader was observed before the deadline. */
  unknown: {},
  /** The engine refused or did not answer the call. */
  failed: engineFailure
})
/** Who leads after a transfer was called. */
export type HandOverOutcome = typeof HandOverOutcome.Type

/** What was done about one group. */
export const LocalityAction = Schema.TaggedUnion({
  /** Nothing was called. */
  Stay: { reason: StayReason },
  /** A transfer to `target` was called. */
  Transfer: {
    target: Schema.String,
    /**
     * What the policy expects, in ms per operation; for `nearestPeer` the round trip that requests from the target's
     * site save.
     */
    gainMillis: Schema.Finite,
    outcome: HandOverOutcome,
    /** From the call to the verified outcome, in ms. */
    tookMillis: Schema.Finite,
    /** True if the engine chose the next leader itself, so that `target` was only the expected one. */
    untargeted: Schema.optional(Schema.Boolean),
    /** How long the gain takes to win back what the transfer cost, in ms; where that counts, see the option `payback`. */
    paybackMillis: Schema.optional(Schema.Finite)
  }
})
/** What was done about one group. */
export type LocalityAction = typeof LocalityAction.Type

/** One decision: what was seen, what was done, why. */
export const PlacementDecision = Schema.Struct({
  group: Schema.String,
  /** The local engine node; absent when the engine could not be read. */
  self: Schema.optional(Schema.String),
  /** Who led when the decision was made. */
  leader: Schema.optional(Schema.String),
  term: Schema.optional(Schema.Finite),
  /** Round trip in ms to each voter that was measured, by id; empty when nothing was measured. */
  row: Schema.Record(Schema.String, Schema.Finite),
  /**
   * Expected ms of an operation under each voter, by id, if this node leads and the policy uses scores; 1e9 where it is
   * not known.
   */
  scores: Schema.optional(Schema.Record(Schema.String, Schema.Finite)),
  /** Wall-clock time in ISO 8601 UTC. It is only for display: nothing is computed from it. */
  at: Schema.String,
  mode: LocalityMode,
  /** The policy that decided, such as "nearestPeer". */
  policy: Schema.String,
  action: LocalityAction
})
/** One decision: what was seen, what was done, why. */
export type PlacementDecision = typeof PlacementDecision.Type
