/** The route that `coterie jobs` reads if it is given no store. The feature `scheduledJobs` serves it. */
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup, OpenApi } from "effect/http-api"

import { describe } from "../../api/parameters.ts"
import { LeaderUnavailable, NotThere } from "../../api/problems.ts"
import { JobsReport } from "./JobsReport.ts"

export const JobsApi = HttpApiGroup.make("scheduledJobs")
  .add(
    HttpApiEndpoint.get("list", "/v1/jobs", {
      query: { name: Schema.optionalKey(Schema.String) },
      success: JobsReport,
      error: [NotThere, LeaderUnavailable]
    }).annotateMerge(
      describe(
        "The last run of each job that this agent schedules, or of the job that ?name= gives. While a job is running, the response can take 10 s."
      )
    )
  )
  .annotateMerge(OpenApi.annotations({ description: "Scheduled jobs, in an agent with the feature scheduledJobs." }))
