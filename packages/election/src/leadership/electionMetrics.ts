/**
 * Metrics and logs that all strategies share. Each election is labelled with its name, so several can run in one
 * process.
 */
import type { NodeId } from "@coterie/membership"
import { Effect, Metric } from "effect"

const metrics = {
  isLeader: Metric.gauge("election_is_leader", { description: "1 while this node leads" }),
  term: Metric.gauge("election_term", {
    description: "The last term in which this node led"
  }),
  quorum: Metric.gauge("election_quorum", {
    description: "1 while the lease store responds"
  }),
  changes: Metric.counter("election_changes_total", {
    description: "Changes of this node's leadership, by cause",
    incremental: true
  })
}

/** The beginning or the end of a node's own leadership. */
export type OwnLeadership =
  | { readonly _tag: "Lead"; readonly epoch: number }
  | { readonly _tag: "Lost"; readonly epoch: number; readonly reason: string }

/** Reports for one election; its name becomes the attribute `election`. */
export const makeElectionReporter = (election: string) => {
  // Made once, because a metric with new attributes must look up its series again.
  const gauges = {
    isLeader: Metric.withAttributes(metrics.isLeader, { election }),
    term: Metric.withAttributes(metrics.term, { election }),
    quorum: Metric.withAttributes(metrics.quorum, { election })
  }
  const set = (metric: keyof typeof gauges, value: number): Effect.Effect<void> => Metric.update(gauges[metric], value)
  const changed = (cause: string): Effect.Effect<void> =>
    Metric.update(Metric.withAttributes(metrics.changes, { election, cause }), 1)
  return {
    set,
    changed,
    /** Exports `election_is_leader` before this node has ever led. It adds 0, as another node of this process may lead. */
    start: Metric.modify(gauges.isLeader, 0),
    /** Reports that this node won or lost leadership. */
    own: (self: NodeId, news: OwnLeadership): Effect.Effect<void> => {
      const leads = news._tag === "Lead"
      const cause = news._tag === "Lead" ? "elected" : news.reason
      const fields = { election, self, token: news.epoch, cause }
      return set("isLeader", leads ? 1 : 0).pipe(
        Effect.andThen(set("term", news.epoch)),
        Effect.andThen(changed(cause)),
        Effect.andThen(Effect.logInfo(leads ? "this node leads" : "this node no longer leads", fields))
      )
    }
  }
}
