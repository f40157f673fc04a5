/** What the API answers about members; `api/responses.ts` has the conventions. */
import { MemberState } from "@coterie/membership"
import { Schema } from "effect"
import { HttpApiError } from "effect/http-api"

/** A member was declared left. */
export const ForceLeaveReport = Schema.Struct({
  schema: Schema.Literal("force-leave/v1"),
  /** The node that answers, and tells the others. */
  node: Schema.String,
  member: Schema.String,
  /** What the member was; for one that had left nothing was to be done. */
  was: Schema.Literals(["dead", "left"])
})
export type ForceLeaveReport = typeof ForceLeaveReport.Type

/** One member as this node sees it. */
export const MemberReport = Schema.Struct({
  id: Schema.String,
  /** The node that answers. */
  self: Schema.Boolean,
  state: MemberState,
  /** How long it has been in that state. */
  sinceMs: Schema.Finite,
  leader: Schema.Boolean,
  /** It withdraws: it is handed no leadership. */
  draining: Schema.optional(Schema.Boolean),
  zone: Schema.optional(Schema.String),
  address: Schema.optional(Schema.String),
  tags: Schema.Record(Schema.String, Schema.String),
  /** Of its agent. */
  version: Schema.optional(Schema.String),
  /** Whether it answers this node's calls. After five consecutive failures this node only tries once every 30 s. */
  reach: Schema.optional(Schema.Literals(["reachable", "unreachable"])),
  /** SWIM: which of its runs this is about; rises with every restart. */
  generation: Schema.optional(Schema.Finite),
  /** SWIM: rises whenever it refutes or changes what it says of itself. */
  incarnation: Schema.optional(Schema.Finite),
  /** SWIM: the least of the last round trips of its probes. */
  rttMs: Schema.optional(Schema.Finite),
  /** Why it is in that state; with SWIM who says so, and on what evidence. */
  reason: Schema.optional(Schema.String),
  /** SWIM: the doubt about it that is not decided yet. */
  suspicion: Schema.optional(
    Schema.Struct({
      by: Schema.String,
      confirmedBy: Schema.Array(Schema.String),
      /** Time after which it is dead unless it refutes. */
      leftMs: Schema.Finite
    })
  )
})
export type MemberReport = typeof MemberReport.Type

/** Every member as this node sees it, by id. */
export const MembersReport = Schema.Struct({
  schema: Schema.Literal("members/v1"),
  node: Schema.String,
  asOf: Schema.String,
  members: Schema.Array(MemberReport)
})
export type MembersReport = typeof MembersReport.Type

/** The member is not dead, so it cannot be declared left; `state` is what it is. */
export class MemberNotDead extends HttpApiError.Problem<MemberNotDead>()(
  "MemberNotDead",
  { type: "urn:coterie:member-not-dead", status: 409, title: "Only a dead member can be marked as left" },
  { state: Schema.Literals(["alive", "suspect"]) }
) {}
