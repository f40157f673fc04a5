/** Remembers the transfers that this agent has just requested. */
import type { TransferOutcome } from "@coterie/election"
import { monotonicMillis } from "@coterie/membership"
import { Cause, Effect, Exit } from "effect"

import type { HandOver } from "../history/LeaderChange.ts"

/** A transfer is the cause of what happens within this time. */
const causeWindowMillis = 20_000
/** Maximum number of transfers to publish. */
const publishedMax = 256

/** Which change a transfer explains now that it has ended; undefined when it failed and explains none. */
export type Ending = { readonly term?: number | undefined; readonly fromTerm?: number | undefined } | undefined

/** Says how a noted transfer ended. */
export type EndTransfer = (ending: Ending) => Effect.Effect<void>

/** How a transfer of a group ended that was asked for in `fromTerm`. */
export const endingOf =
  (fromTerm: number | undefined) =>
  (exit: Exit.Exit<TransferOutcome, unknown>): Ending => {
    // The engine goes on when its caller stops waiting.
    if (Exit.isFailure(exit)) return Cause.hasInterruptsOnly(exit.cause) ? { fromTerm } : undefined
    const outcome = exit.value
    if (outcome._tag === "Unchanged") return undefined
    return outcome._tag === "Unknown" || outcome.term === undefined ? { fromTerm } : { term: outcome.term }
  }

export const makeRecentTransfers = () => {
  let kept: ReadonlyArray<{ readonly handOver: HandOver; readonly atMillis: number }> = []
  const end = (noted: HandOver, ending: Ending) => {
    kept = kept.flatMap((entry) => {
      if (entry.handOver !== noted) return [entry]
      if (ending === undefined) return []
      const { fromTerm, term } = ending
      const terms = {
        ...(term === undefined ? {} : { term }),
        ...(fromTerm === undefined ? {} : { fromTerm })
      }
      return [{ ...entry, handOver: { ...noted, ...terms } }]
    })
  }
  return {
    note: (handOver: HandOver): Effect.Effect<EndTransfer> =>
      Effect.map(monotonicMillis, (atMillis) => {
        kept = [...kept, { handOver, atMillis }].slice(-publishedMax)
        return (ending) => Effect.sync(() => end(handOver, ending))
      }),
    /** Oldest first. */
    recent: Effect.map(monotonicMillis, (nowMillis): ReadonlyArray<HandOver> => {
      kept = kept.filter(({ atMillis }) => nowMillis - atMillis < causeWindowMillis)
      return kept.map(({ handOver }) => handOver)
    })
  }
}
