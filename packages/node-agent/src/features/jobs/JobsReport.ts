/** What `coterie jobs --json` prints. */
import { JobStatus } from "@coterie/election/internal/jobStatus"
import { Schema } from "effect"

/** The library's `JobStatus`, and what `--max-age` makes of it. */
const ReportedJob = Schema.Struct({
  ...JobStatus.fields,
  /** Only with `--max-age`. */
  isOverdue: Schema.optionalKey(Schema.Boolean)
})
export type ReportedJob = typeof ReportedJob.Type

/** The jobs, in the order in which they were named. */
export const JobsReport = Schema.Struct({
  schema: Schema.Literal("jobs/v1"),
  jobs: Schema.Array(ReportedJob)
})
