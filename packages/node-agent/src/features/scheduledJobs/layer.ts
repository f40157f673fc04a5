/** Starts the feature `scheduledJobs`. */
import { Election, LeaderNote, LeaseStore } from "@coterie/election"
import { leasesInNote } from "@coterie/election/internal/leasesInNote"
import { ScheduledJobs } from "@coterie/election/ScheduledJobs"
import { OptionInvalid } from "@coterie/membership"
import { Context, Duration, Effect, Layer, Schedule, Schema } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import { leaderUnavailable, NotThere } from "../../api/problems.ts"
import { serve } from "../../api/Routes.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { Health } from "../../Health.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { Workloads } from "../drain/Workloads.ts"
import { JobsApi } from "../jobs/api.ts"
import { keepJobMetrics } from "./metrics.ts"

/** The first part of the name of each job's lease. Stored data depends on it. */
const application = "agent"

export const scheduledJobsLayer = (config: RuntimeConfig) =>
  Layer.effect(
    ScheduledJobs,
    Effect.gen(function* () {
      const health = yield* Health
      const stopTime = Duration.subtract(config.drain.deadline, config.drain.readinessDelay)
      const jobs = yield* openJobs(config, Duration.times(stopTime, 0.1))
      const scheduled = new Set<string>()
      const running = new Set<{ readonly kind: string; readonly name: string }>()
      const tracked = <A, E, R>(name: string, job: Effect.Effect<A, E, R>) =>
        Effect.suspend(() => {
          const run = { kind: "job", name }
          running.add(run)
          return Effect.ensuring(
            job,
            Effect.sync(() => running.delete(run))
          )
        })
      const status = (name: string) => Effect.map(jobs.status(name), (found) => ({ ...found, name }))
      const statusOf = (names: Iterable<string>) => Effect.forEach(names, status, { concurrency: "unbounded" })

      // `drain --wait` asks the drained node itself, and a node that is gone runs nothing.
      const on = (node: string) => Effect.sync(() => (node === config.node.id ? [...running] : []))
      yield* (yield* Workloads).register({ kind: "job", on })
      const finish = Effect.sync(() => running.size).pipe(
        Effect.repeat({ until: (count) => count === 0, schedule: Schedule.spaced("100 millis") }),
        // The rest of the time is for `handOver`, and for the other features.
        Effect.timeoutOption(Duration.times(stopTime, 0.5)),
        Effect.asVoid
      )
      yield* health.onDrain({ begin: Effect.void, cancel: Effect.void, finish })

      yield* serve(JobsApi, {
        list: ({ query: { name } }) =>
          statusOf(name === undefined ? scheduled : [name]).pipe(
            Effect.mapBoth({
              onSuccess: (found) => ({ schema: "jobs/v1" as const, jobs: found }),
              onFailure: ({ message }) => leaderUnavailable({ detail: message })
            }),
            Effect.catchDefect((defect) =>
              Schema.is(OptionInvalid)(defect)
                ? Effect.fail(new NotThere({ detail: defect.detail }))
                : Effect.die(defect)
            )
          )
      })
      yield* (yield* AgentElection).whileLeading(keepJobMetrics(Effect.suspend(() => statusOf(scheduled))))
      return ScheduledJobs.of({
        status,
        runOnce: (options, job) => jobs.runOnce(options, tracked(options.name, job)),
        schedule: (options, job) =>
          Effect.map(jobs.schedule(options, tracked(options.name, job)), () => void scheduled.add(options.name))
      })
    })
  )

/** While this agent is draining, it takes no job's lease, and so leaves each tick to the others. */
const openJobs = Effect.fnUntraced(function* ({ election, node }: RuntimeConfig, handOver: Duration.Duration) {
  const { termsFence } = yield* Election
  const { named } = yield* LeaderNote
  if (!termsFence || named === undefined)
    return yield* new AgentFailed({
      key: "election.strategy",
      detail: "must have fencing tokens and notes for scheduled jobs; set it to voters or store"
    })
  const { drainState } = yield* Health
  // No document can have this name.
  const leases = yield* leasesInNote(yield* named("scheduled jobs"))
  const takeOver: typeof leases.takeOver = (name, claim) =>
    Effect.flatMap(drainState, ({ _tag }) => (_tag === "Serving" ? leases.takeOver(name, claim) : Effect.undefined))
  // A run must outlast a failover of the agents' leader, during which it cannot renew its lease.
  const lease = Duration.max(Duration.seconds(15), Duration.times(election.lease, 3))
  const layer = ScheduledJobs.layerOnStore({ name: application, self: node.id, lease, handOver })
  const store = Layer.succeed(LeaseStore, { ...leases, takeOver })
  return Context.get(yield* Layer.build(Layer.provide(layer, store)), ScheduledJobs)
})
