/** What a leased quorum election reports to metrics and logs. */
import type { NodeId } from "@coterie/membership"
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { Effect, Metric } from "effect"

import { reportConfigNews } from "../../leadership/configPiggyback.ts"
import { makeElectionReporter } from "../../leadership/electionMetrics.ts"
import type { Doubled, LeasedQuorumEffect } from "./core/leasedQuorumState.ts"

const metrics = {
  saveFailures: Metric.counter("election_promise_failures_total", {
    description: "LeasedQuorumElection: votes withheld because the promise could not be saved",
    incremental: true
  }),
  dropped: Metric.counter("election_lease_messages_dropped_total", {
    description: "LeasedQuorumElection: messages that were unsent, unreadable or rejected, by reason",
    incremental: true
  }),
  doubled: Metric.counter("election_doubled_ids_total", {
    description: "LeasedQuorumElection: times that two processes were found to have the same node id",
    incremental: true
  }),
  missedEvents: Metric.counter("election_lease_events_missed_total", {
    description: "LeasedQuorumElection: messages and rounds dropped while a promise was being saved",
    incremental: true
  })
}

/** Counts and names two processes with one id. */
const reportDoubled = ({ elder, id, younger }: Doubled): Effect.Effect<void> =>
  Effect.andThen(
    Metric.update(metrics.doubled, 1),
    Effect.logWarning(
      "two processes have the id of one node: the older goes on, the younger neither votes nor leads; give it an id of its own, or stop it",
      { event: "election.doubled_id", id, older: elder, younger }
    )
  )

const reporter = makeElectionReporter("leasedQuorum")

/** Reports that a node takes part, and does not lead yet. */
export const reportStart: Effect.Effect<void> = reporter.start

/** Reports the effects of the core that operators should see. */
export const reportLease = (self: NodeId, effect: LeasedQuorumEffect): Effect.Effect<void> => {
  switch (effect._tag) {
    case "Lead":
    case "Lost":
      return reporter.own(self, effect)
    case "ConfigNews":
      return reportConfigNews(effect)
    case "Doubled":
      return reportDoubled(effect)
    case "OtherLeader":
      return Effect.logWarning(
        "a node leads with other election settings, so this node neither bids nor votes for a new leader: finish the deploy, or give every node the same voters and lease",
        { event: "election.other_leader", leader: effect.leader, ...effect.settings }
      )
    case "Ignored":
      return countDropped("epoch", { from: effect.from, epoch: effect.epoch })
    case "Persist":
    case "Send":
    case "StopLeading":
      return Effect.void
  }
}

/** Counts a vote that could not be given. */
export const countSaveFailure = (cause: unknown): Effect.Effect<void> =>
  Effect.andThen(
    Metric.update(metrics.saveFailures, 1),
    Effect.logError("this node cannot save its vote, so it does not vote", cause).pipe(logSeldom("promise not saved"))
  )

/** Counts a message that was not sent or not accepted. `epoch` means that its epoch is implausibly high. */
export const countDropped = (
  reason: "unreadable" | "unreachable" | "outbox_full" | "epoch",
  detail: Readonly<Record<string, unknown>>
): Effect.Effect<void> =>
  Effect.andThen(
    Metric.update(Metric.withAttributes(metrics.dropped, { reason }), 1),
    Effect.logDebug("lease message dropped", { reason, ...detail })
  )

/** Counts a message or round that was lost on a node that waits for its disk. */
export const countMissedEvent: Effect.Effect<void> = Effect.andThen(
  Metric.update(metrics.missedEvents, 1),
  Effect.logDebug("a lease event was lost: the promise of an earlier one is still being saved")
)
