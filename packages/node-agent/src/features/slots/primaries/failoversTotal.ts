import { Metric } from "effect"

/** Counts those of a Cluster and those under Sentinel. */
export const failoversTotal = Metric.counter("slots_failovers_total", {
  description: "Failovers that this agent asked for, by outcome: moved, denied, timedOut or unknown",
  incremental: true
})
