/** What `coterie jobs --json` prints. */
import { Schema } from "effect"

const Text = Schema.NullOr(Schema.String)

/** The library's `JobStatus`, and what `--max-age` makes of it. */
const ReportedJob = Schema.Struct({
  name: Schema.String,
  lastTick: Text,
  ranOn: Text,
  outcome: Schema.NullOr(Schema.Literals(["succeeded", "failed", "running", "interrupted", "unknown"])),
  durationMillis: Schema.NullOr(Schema.Finite),
  error: Text,
  lastSuccess: Text,
  /** Only with `--max-age`. */
  isOverdue: Schema.optionalKey(Schema.Boolean)
})
export type ReportedJob = typeof ReportedJob.Type

/** The jobs, in the order in which they were named. */
export const JobsReport = Schema.Struct({
  schema: Schema.Literal("jobs/v1"),
  jobs: Schema.Array(ReportedJob)
})
