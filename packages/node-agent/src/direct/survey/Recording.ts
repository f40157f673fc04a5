/**
 * The members' responses, as `coterie check --save` writes them. Later releases read this format, so they may only add
 * optional fields.
 */
import { EngineReading } from "@coterie/election"
import { Schema } from "effect"

import { EngineProblem } from "../../engines/EngineSession.ts"
import { NodeSurvey } from "./NodeSurvey.ts"

const Poll = Schema.Struct({
  /** What the members answered to `inspect`, in the engine's own format. */
  answers: Schema.optional(Schema.Unknown),
  /** What the engine's rules make of them. A file has it only for an engine that gives no `answers`. */
  reading: Schema.optional(EngineReading),
  /** Why `inspect` failed. */
  problem: Schema.optional(EngineProblem),
  /** The groups and round trips of each node, for an engine with consensus groups. */
  nodes: Schema.optional(Schema.Array(NodeSurvey)),
  /** Why the nodes could not be listed. */
  nodesProblem: Schema.optional(Schema.String),
  /** The replicas that the engine cannot reach, with its reasons. It is asked only where there is no reading. */
  unreachable: Schema.optional(Schema.Array(Schema.Tuple([Schema.String, Schema.String])))
})
/** One poll of all members. */
export type Poll = typeof Poll.Type

const StrayAddress = Schema.Struct({
  address: Schema.String,
  detail: Schema.String,
  /** It answers, but for another cluster. */
  isOfOtherCluster: Schema.optional(Schema.Boolean)
})
/** A given address that leads to no member. */
export type StrayAddress = typeof StrayAddress.Type

/** The name and version of the format. */
export const recordingFormat = "recording/v1"

/** One run of `coterie check`. It holds names and addresses, but no password and none of the users' data. */
export const Recording = Schema.Struct({
  schema: Schema.Literal(recordingFormat),
  /** The release that wrote it. */
  coterie: Schema.String,
  /** Its `backend.kind`. */
  engine: Schema.String,
  /** The member that was asked first, without credentials. */
  url: Schema.String,
  /** When the first poll began, in ISO 8601. */
  time: Schema.String,
  /** A second login, for the engine's system account, was given. */
  hasSystemLogin: Schema.optional(Schema.Boolean),
  /** The further addresses that were given, belong to no known member, and do not answer for this cluster. */
  unanswered: Schema.optional(Schema.Array(StrayAddress)),
  /** The value of `--expect`. */
  expected: Schema.optional(Schema.Int),
  /** The oldest first. */
  looks: Schema.NonEmptyArray(Poll),
  /** The engine's own part of the report. */
  section: Schema.optional(
    Schema.Struct({
      fields: Schema.Record(Schema.String, Schema.Unknown),
      lines: Schema.Array(Schema.String),
      gain: Schema.optional(Schema.String),
      details: Schema.optional(Schema.Array(Schema.String)),
      unmeasured: Schema.Array(Schema.String)
    })
  )
})
export type Recording = typeof Recording.Type
