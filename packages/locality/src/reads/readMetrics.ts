/** The metrics of bounded reads. */
import { makeLoopMetrics } from "@coterie/membership"
import { Metric } from "effect"

/** Rounds, the duration of the last one, and errors by kind. */
export const roundsLoop = makeLoopMetrics("reads_loop")

/** By group. */
export const replicaAge = Metric.gauge("reads_replica_age_seconds", {
  description: "How far the local replica may be behind in time, by group; infinite until it has caught up once"
})
