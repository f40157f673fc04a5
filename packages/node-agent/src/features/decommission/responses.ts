/** What the API takes and answers about nodes that leave for good. */
import { NodeId } from "@coterie/membership"
import { Schema } from "effect"

import { Blocker, Consent, Start } from "../../runtime/engines/MemberRemover.ts"

const Port = Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 65_535 }))
const Lines = Schema.Array(Schema.String)

/** The node that takes the place of another. */
export const Replacement = Schema.Struct({
  /** Its name in the engine. It goes into a command line and a list of members, so it has no punctuation but `._-`. */
  name: Schema.String.check(
    Schema.isPattern(/^[A-Za-z0-9][\w.-]{0,127}$/, { message: "expected 1 to 128 letters, digits and ._-" })
  ),
  /** Default: the host of its agent. */
  host: Schema.optional(
    Schema.String.check(
      Schema.isPattern(/^([A-Za-z0-9][\w.-]{0,252}|\[[\d:.a-fA-F]{2,45}\])$/, {
        message: "expected a host name or an IP address, IPv6 in brackets, without a port"
      })
    )
  ),
  /** Default: the old member's. */
  peerPort: Schema.optional(Port),
  clientPort: Schema.optional(Port)
})
export type Replacement = typeof Replacement.Type

export const DecommissionRequest = Schema.Struct({
  replacement: Schema.optional(Replacement),
  ...Consent.fields,
  /** Take out the whole shard of the node's Valkey server. */
  wholeShard: Schema.optional(Schema.Boolean),
  /** Only check. */
  dryRun: Schema.optional(Schema.Boolean)
})
export type DecommissionRequest = typeof DecommissionRequest.Type

export const Progress = Schema.Struct({
  member: NodeId,
  replacement: Schema.optional(Schema.String),
  /** `planned`: only checked. */
  state: Schema.Literals(["planned", "running", "cancelling", "done", "cancelled"]),
  stepsDone: Schema.Natural,
  stepsTotal: Schema.Natural,
  /** With `planned`, all steps; none while a blocker hides some of them. */
  steps: Lines,
  /** The changes that the engines accepted from the agent that leads now, oldest first; 100 at most. */
  changes: Lines,
  waitsFor: Schema.optional(Schema.String),
  /** At the pace so far; absent until something has happened, and while an operator must act. */
  etaMs: Schema.optional(Schema.Finite),
  start: Schema.optional(Start),
  /** The command that writes the file of the new node's agent, until that agent runs. */
  join: Schema.optional(Start),
  blockers: Schema.Array(Blocker),
  warnings: Lines,
  /** What is left for the operator to do, in a safe order. */
  followUps: Lines
})
export type Progress = typeof Progress.Type

const head = { node: Schema.String, asOf: Schema.String }

export const DecommissionReport = Schema.Struct({
  schema: Schema.Literal("decommission/v1"),
  ...head,
  ...Progress.fields
})
export type DecommissionReport = typeof DecommissionReport.Type

/** The operation in progress and the latest finished ones, oldest first. */
export const DecommissionsReport = Schema.Struct({
  schema: Schema.Literal("decommissions/v1"),
  ...head,
  operations: Schema.Array(Progress)
})
