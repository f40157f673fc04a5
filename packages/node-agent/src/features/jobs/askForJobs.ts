import { Duration, Effect } from "effect"

import { ask, ifNothingAnswers } from "../../cli/client/askAgent.ts"
import { httpClient } from "../../cli/client/httpClient.ts"
import { JobsApi } from "./api.ts"

/** The agent watches the lease of a running job for up to 10 s. */
const needs = Duration.seconds(12)

const orStore = ifNothingAnswers(
  (endpoint) =>
    `no agent answers at ${endpoint}; set another address with --endpoint, or name a store with --store, --store-file or COTERIE_STORE`
)

/** The jobs of the agents. Without names, all that the agent at the endpoint schedules. */
export const askForJobs = (names: ReadonlyArray<string>) =>
  ask(
    JobsApi,
    ({ scheduledJobs: { list } }) =>
      Effect.forEach(names.length === 0 ? [{}] : names.map((name) => ({ name })), (query) => list({ query }), {
        concurrency: "unbounded"
      }),
    needs
  ).pipe(
    Effect.map((reports) => reports.flatMap(({ jobs }) => jobs)),
    orStore,
    Effect.provide(httpClient)
  )
