/** Runs failovers one at a time, for operators and for placement. */
import { monotonicMillis } from "@coterie/membership"
import { Effect, Metric, Semaphore } from "effect"

import type { EnginePrimaries, PrimaryGroup } from "../../runtime/engines/EnginePrimaries.ts"
import { Groups } from "../groups/Groups.ts"
import type { LeaderCause } from "../groups/history/LeaderChange.ts"

const failoversTotal = Metric.counter("slots_failovers_total", {
  description: "Failovers that this agent asked for, by outcome: moved, denied, timedOut or unknown",
  incremental: true
})

export type Failovers = Effect.Success<ReturnType<typeof makeFailovers>>

/** The scope closes only when no failover is running. */
export const makeFailovers = Effect.fnUntraced(function* ({ choosesSuccessor = false }: EnginePrimaries) {
  const [{ observer }, turn] = [yield* Groups, yield* Semaphore.make(1)]
  let askedAtMillis = -Infinity
  // Nothing else waits for a request that another agent has forwarded, and an exit would cut its failover short.
  yield* Effect.addFinalizer(() => turn.take(1))

  const count = Effect.fnUntraced(function* (outcome: string, fields: object) {
    askedAtMillis = yield* monotonicMillis
    yield* Metric.update(Metric.withAttributes(failoversTotal, { outcome }), 1)
    yield* Effect.logInfo("a failover was requested", { event: "shard.failover", ...fields, outcome })
  })

  /** The servers continue when the caller gives up, so the outcome is recorded in any case. */
  const run = Effect.fnUntraced(function* (
    { group, to }: { readonly group: PrimaryGroup; readonly to: string },
    cause: LeaderCause,
    acceptsUnchecked: boolean
  ) {
    const target = choosesSuccessor ? group.term !== undefined && { fromTerm: group.term } : { to }
    const asked = { group: group.name, ...target, cause }
    const end = yield* observer.noteHandOver(asked)
    const done = yield* Effect.tapError(group.failOver(to, { acceptsUnchecked }), ({ kind }) =>
      Effect.andThen(
        kind === "unknown" ? Effect.void : end(undefined),
        kind === "blocked" ? Effect.void : count(kind === "notNow" ? "denied" : kind, asked)
      )
    )
    yield* count("moved", asked)
    yield* end({ term: done.term })
    return done
  }, Effect.uninterruptible)

  return {
    /** Hold the turn from the reading that a failover is based on until the failover has ended. */
    inTurn: turn.withPermits(1),
    run,
    /** When the engine was last asked for a failover, in monotonic ms. */
    askedAtMillis: () => askedAtMillis
  }
})
