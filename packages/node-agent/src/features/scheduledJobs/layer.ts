/** Starts the feature `scheduledJobs`. */
import { LeaseStore } from "@coterie/election"
import { onAnyLeader } from "@coterie/election/internal/preferWorkers"
import { ScheduledJobs } from "@coterie/election/ScheduledJobs"
import { OptionInvalid } from "@coterie/membership"
import { Duration, Effect, Layer, Schedule, Schema } from "effect"

import { leaderUnavailable, NotThere } from "../../api/problems.ts"
import { serve } from "../../api/Routes.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { Health } from "../../Health.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { Workloads } from "../drain/Workloads.ts"
import { JobsApi } from "../jobs/api.ts"
import { openLeases } from "./leases.ts"
import { keepJobMetrics } from "./metrics.ts"

/** The first part of the name of each job's lease. Stored data depends on it. */
const application = "agent"

const jobOf = (lease: string): string => lease.slice(application.length + 1)

export const scheduledJobsLayer = ({ drain, election, node }: RuntimeConfig) =>
  Layer.unwrap(
    Effect.gen(function* () {
      // A run must outlast a failover of the agents' leader, during which it cannot renew its lease.
      const lease = Duration.max(Duration.seconds(15), Duration.times(election.lease, 3))
      const { held, store } = yield* openLeases(lease)
      // `drain --wait` asks the drained node itself, and a node that is gone runs nothing.
      const running = Effect.map(held, (leases) => leases.map((name) => ({ kind: "job", name: jobOf(name) })))
      yield* (yield* Workloads).register({ kind: "job", on: (id) => (id === node.id ? running : Effect.succeed([])) })

      const stopTime = Duration.subtract(drain.deadline, drain.readinessDelay)
      const finish = held.pipe(
        Effect.repeat({ until: ({ length }) => length === 0, schedule: Schedule.spaced("100 millis") }),
        // The rest of the time is for `handOver`, and for the other features.
        Effect.timeoutOption(Duration.times(stopTime, 0.5)),
        Effect.asVoid
      )
      yield* (yield* Health).onDrain({ begin: Effect.void, cancel: Effect.void, finish })

      const options = { name: application, self: node.id, lease, handOver: Duration.times(stopTime, 0.1) }
      const jobs = Layer.provide(ScheduledJobs.layerOnStore(options), Layer.succeed(LeaseStore, store))
      return Layer.provideMerge(Layer.effectDiscard(showJobs), jobs)
    })
  )

/** Serves the route, and the metrics. */
const showJobs = Effect.gen(function* () {
  const { scheduled, status } = yield* ScheduledJobs
  const statusOf = (name: string) => Effect.map(status(name), (found) => ({ ...found, name }))
  const all = Effect.flatMap(scheduled, (names) => Effect.forEach(names, statusOf, { concurrency: "unbounded" }))
  yield* serve(JobsApi, {
    list: ({ query: { name } }) =>
      (name === undefined ? all : Effect.forEach([name], statusOf)).pipe(
        Effect.mapBoth({
          onSuccess: (jobs) => ({ schema: "jobs/v1" as const, jobs }),
          onFailure: ({ message }) => leaderUnavailable({ detail: message })
        }),
        Effect.catchDefect((defect) =>
          Schema.is(OptionInvalid)(defect) ? Effect.fail(new NotThere({ detail: defect.detail })) : Effect.die(defect)
        )
      )
  })
  yield* onAnyLeader((yield* AgentElection).whileLeading(keepJobMetrics(all)))
})
