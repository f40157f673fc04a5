/** What the API answers about where leaders sit: why, how far, and what if; see `responses.ts` for the conventions. */
import { PlacementDecision } from "@coterie/locality"
import { GroupExplanation, GroupPlanReport } from "@coterie/locality"
import { Schema } from "effect"

import { missing } from "../../api/responses.ts"

const head = {
  /** The node that answers. */
  node: Schema.String,
  asOf: Schema.String
}

/** Why a group of the engine is led from where it is. */
export const ExplainGroupReport = Schema.Struct({
  schema: Schema.Literal("explain-group/v1"),
  ...head,
  /** Who leads now, when that changed after the decision that is explained. */
  since: Schema.optional(
    Schema.Struct({ leader: Schema.optional(Schema.String), term: Schema.optional(Schema.Finite) })
  ),
  explanation: GroupExplanation,
  /** What is wrong with the group, as in `status`. */
  problems: Schema.Array(Schema.String)
})
export type ExplainGroupReport = typeof ExplainGroupReport.Type

/** A link as the node at `from` measured it. An unmeasured link appears once, with bounds. */
export const RttLink = Schema.Struct({
  from: Schema.String,
  to: Schema.String,
  /** Median round trip; the middle between the bounds where it is estimated. */
  p50Ms: Schema.Finite,
  p90Ms: Schema.optional(Schema.Finite),
  /** Share of lost probes, 0 to 1. */
  loss: Schema.optional(Schema.Finite),
  /** Rounds of probes behind the values. */
  rounds: Schema.optional(Schema.Int),
  /** Since the newest value. */
  ageMs: Schema.optional(Schema.Finite),
  /** Too old or of too few rounds, so that decisions do not reckon with it. */
  unusable: Schema.Boolean,
  /** Both ends measured, and contradict each other. */
  asymmetric: Schema.Boolean,
  /** Not measured: the bounds come from the triangles and coordinates of the other links. */
  estimated: Schema.Boolean,
  loMs: Schema.optional(Schema.Finite),
  hiMs: Schema.optional(Schema.Finite)
})
/** A link between two places. */
export type RttLink = typeof RttLink.Type

/**
 * Round trips between the places of replicas, as far as this node knows. With `locality.policy: nearestPeer` only
 * leaders measure.
 */
export const RttReport = Schema.Struct({
  schema: Schema.Literal("rtt/v1"),
  ...head,
  /**
   * Where replicas are, by the engine's address of them, and the replicas that are there; sorted. `zone` is that of the
   * agent beside them.
   */
  places: Schema.Array(
    Schema.Struct({
      place: Schema.String,
      zone: Schema.optional(Schema.String),
      replicas: Schema.Array(Schema.String)
    })
  ),
  links: Schema.Array(RttLink)
})
/** Round trips between the places of replicas. */
export type RttReport = typeof RttReport.Type

/** A what-if plan for every group, as the agent beside its leader computes it. */
export const LocalityPlanReport = Schema.Struct({
  schema: Schema.Literal("locality-plan/v1"),
  ...head,
  /** As they were given. */
  assumptions: Schema.Array(Schema.String),
  /** Names and zones that assumptions may use beside the ids of replicas. */
  nodes: Schema.Array(
    Schema.Struct({
      name: Schema.String,
      zone: Schema.optional(Schema.String),
      replicas: Schema.Array(Schema.String)
    })
  ),
  /** Voters that do not answer count as down, before and after. */
  groups: Schema.Array(GroupPlanReport),
  /** What is wrong with the groups, as in `status`. */
  problems: Schema.optional(Schema.Array(Schema.String)),
  missing
})
export type LocalityPlanReport = typeof LocalityPlanReport.Type

/** A decision about where a leader sits, and the node whose agent made it. */
export const ReportedDecision = Schema.Struct({ ...PlacementDecision.fields, node: Schema.optional(Schema.String) })
export type ReportedDecision = typeof ReportedDecision.Type

/** The latest decisions about leader placement, newest last. */
export const DecisionsReport = Schema.Struct({
  schema: Schema.Literal("decisions/v1"),
  node: Schema.String,
  decisions: Schema.Array(ReportedDecision),
  missing
})
export type DecisionsReport = typeof DecisionsReport.Type
