/** What the API takes and answers about nodes that leave for good. */
import { NodeId } from "@coterie/membership"
import { Schema } from "effect"

import { Blocker, Consent, Start } from "../../engines/MemberRemover.ts"
import { Replacement } from "../drain/intents/Operation.ts"

const Lines = Schema.Array(Schema.String)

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

/** Asks to go on without the voters that do not respond. */
export const QuorumRecoveryRequest = Schema.Struct({
  lost: Schema.optional(Schema.Array(Schema.String)).annotate({
    description: "The voters to give up, as a dry run returns them. The request is refused if others are gone."
  }),
  dryRun: Schema.optional(Schema.Boolean)
})

/** What a recovery of the agents' quorum would do, or has done. */
export const QuorumRecoveryReport = Schema.Struct({
  schema: Schema.Literal("quorum-recovery/v1"),
  /** `unchanged`: an earlier request has recovered the quorum. */
  state: Schema.Literals(["planned", "recovered", "unchanged"]),
  /** The surviving voters, and the agents that get a vote once those have a leader. */
  voters: Schema.Array(Schema.String),
  lost: Schema.Array(Schema.String),
  /** Absent until the survivors have elected one. */
  leader: Schema.optional(Schema.String),
  sentences: Schema.Array(Schema.String)
})
