/** What `/v1/status` answers; `api/responses.ts` has the conventions. */
import { Finding, Unchecked } from "@coterie/election"
import { Schema } from "effect"

import { QuorumReport } from "../election/responses.ts"

/** The runtime's fields of the status. */
export const StatusReport = Schema.Struct({
  schema: Schema.Literal("status/v1"),
  /** `degraded` when `problems` has a line; `starting` and `draining` come before that. */
  status: Schema.Literals(["ok", "starting", "draining", "degraded", "failed"]),
  cluster: Schema.String,
  node: Schema.String,
  /** The program's version. That of a custom agent may differ from Coterie's, which `/v1/members` has. */
  version: Schema.String,
  asOf: Schema.String,
  uptimeMs: Schema.Finite,
  /** What is wrong, one sentence each. */
  problems: Schema.Array(Schema.String),
  /** What is worth knowing though nothing is wrong, one sentence each. */
  notes: Schema.optional(Schema.Array(Schema.String)),
  /** The same problems and notes as data, each with its code; the worst first. */
  findings: Schema.optional(
    Schema.Array(
      Schema.Struct({
        ...Finding.fields,
        /** `cause` if it sums up other findings, and `consequence` for each of those. */
        role: Schema.optional(Schema.String)
      })
    )
  ),
  /** What could not be checked about an engine, and what that needs. */
  unchecked: Schema.optional(Schema.Array(Unchecked)),
  /** The features' lines of `coterie status`. */
  featureLines: Schema.optional(
    Schema.Array(Schema.Struct({ name: Schema.String, label: Schema.String, text: Schema.String }))
  ),
  membership: Schema.Struct({
    mode: Schema.String,
    alive: Schema.Natural,
    suspect: Schema.Natural,
    dead: Schema.Natural,
    left: Schema.Natural
  }),
  election: Schema.optional(
    Schema.Struct({
      strategy: Schema.String,
      leader: Schema.optional(Schema.String),
      isLeader: Schema.Boolean,
      term: Schema.Finite,
      quorum: QuorumReport,
      /** The current voters, with `election.strategy: voters`. They may differ from the configured ones. */
      voters: Schema.optional(Schema.Array(Schema.String))
    })
  )
})
export type StatusReport = typeof StatusReport.Type
