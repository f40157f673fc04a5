/** What `coterie check --json` prints. */
import { EngineMember, Finding, Unchecked } from "@coterie/election"
import { Schema } from "effect"

import { CheckedGroup } from "../../direct/survey/CheckedGroup.ts"
import { DomainLoss } from "../../engines/responses.ts"

const Sentences = Schema.Array(Schema.String)

/** The result of one check from this machine. An engine may add fields of its own. */
export const CheckReport = Schema.StructWithRest(
  Schema.Struct({
    schema: Schema.Literal("check/v1"),
    /** Its `backend.kind`. */
    engine: Schema.String,
    url: Schema.String,
    /** `unknown` when no problem is known, but only part of the cluster could be read. */
    status: Schema.Literals(["ok", "degraded", "unknown"]),
    /** The summary of the finding that decides the status; absent if that is `ok`. */
    reason: Schema.optional(Schema.String),
    problems: Sentences,
    notes: Sentences,
    /** The same as data, the worst first. */
    findings: Schema.Array(Finding),
    /** The findings that `--ignore` or the configuration mutes. */
    muted: Schema.optional(Schema.Array(Finding)),
    /** What the verdict could not take into account, and what that needs. */
    unchecked: Schema.Array(Unchecked),
    /** What could not be measured from here, and why. */
    unmeasured: Sentences,
    members: Schema.Array(EngineMember),
    losses: Schema.Array(DomainLoss),
    /** Of an engine with consensus groups. */
    groups: Schema.Array(CheckedGroup),
    /** With `--without`: whether those members may stop now. */
    okToStop: Schema.optional(
      Schema.Struct({
        isOk: Schema.Boolean,
        members: Sentences,
        reasons: Sentences,
        notes: Sentences,
        unchecked: Schema.optional(Schema.Array(Unchecked))
      })
    )
  }),
  [Schema.Record(Schema.String, Schema.Unknown)]
)
export type CheckReport = typeof CheckReport.Type
