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
  const set = (metric: "isLeader" | "term" | "quorum", value: number): Effect.Effect<void> =>
    Metric.update(Metric.withAttributes(metrics[metric], { election }), value)
  const changed = (cause: string): Effect.Effect<void> =>
    Metric.update(Metric.withAttributes(metrics.changes, { election, cause }), 1)
  return {
    set,
    changed,
    /** Exports `election_is_leader` before this node has ever led. It adds 0, as another node of this process may lead. */
    start: Effect.suspend(() => Metric.modify(Metric.withAttributes(metrics.isLeader, { election }), 0)),
    /** Reports that this node won or lost leadership. */
    own: Effect.fnUntraced(function* (self: NodeId, news: OwnLeadership) {
      const leads = news._tag === "Lead"
      const cause = news._tag === "Lead" ? "elected" : news.reason
      const { epoch } = news
      yield* set("isLeader", leads ? 1 : 0)
      yield* set("term", epoch)
      yield* changed(cause)
      yield* Effect.logInfo(leads ? "this node leads" : "this node no longer leads", {
        election,
        self,
        token: epoch,
        cause
      })
    })
  }
}
