/** Runs failovers one at a time, for operators and for placement. */
import { monotonicMillis } from "@coterie/membership"
import { Effect, Metric, Semaphore } from "effect"

import { whyNoHandover } from "../../engines/core/mayLead.ts"
import { EngineHealth } from "../../engines/EngineHealth.ts"
import { type EnginePrimaries, NotPromoted, type PrimaryGroup } from "../../engines/EnginePrimaries.ts"
import { Turns } from "../drain/Turns.ts"
import { Groups } from "../groups/Groups.ts"
import type { LeaderCause } from "../groups/history/LeaderChange.ts"

const failoversTotal = Metric.counter("slots_failovers_total", {
  description: "Failovers that this agent asked for, by outcome: moved, denied, timedOut or unknown",
  incremental: true
})

export type Failovers = Effect.Success<ReturnType<typeof makeFailovers>>

/** The scope closes only when no failover is running. */
export const makeFailovers = Effect.fnUntraced(function* ({ choosesSuccessor = false }: EnginePrimaries) {
  const { observer } = yield* Groups
  const turn = yield* Semaphore.make(1)
  const failOver = yield* makeCheckedFailover(choosesSuccessor)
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
    const done = yield* Effect.tapError(failOver(group, to, acceptsUnchecked), ({ kind }) =>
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

/**
 * Placement plans with a light reading, which lacks facts such as the servers' users. So each failover is checked
 * against the reading of `check`.
 */
const makeCheckedFailover = Effect.fnUntraced(function* (choosesSuccessor: boolean) {
  const health = yield* EngineHealth
  const turns = yield* Turns
  const check = Effect.fnUntraced(function* ({ primary }: PrimaryGroup, to: string, acceptsUnchecked: boolean) {
    const [handover] = (yield* health.thorough).flatMap(({ reading }) =>
      reading.groups
        .filter(({ leader, rule }) => rule === "promotion" && leader === primary?.name)
        .map((group) => ({ reading, group, to, choosesSuccessor, acceptsUnchecked }))
    )
    const detail = handover === undefined ? `${primary?.name} could not be read as a primary` : whyNoHandover(handover)
    if (detail !== undefined) return yield* new NotPromoted({ kind: "notNow", detail })
  })
  return (group: PrimaryGroup, to: string, acceptsUnchecked: boolean) => {
    const nodes = choosesSuccessor ? group.replicas.map(({ name }) => name) : [to]
    const step = Effect.andThen(check(group, to, acceptsUnchecked), () => group.failOver(to, { acceptsUnchecked }))
    return Effect.catchTag(
      turns.guard({ nodes, what: `${group.name} is failing over to ${to}` }, step),
      "InTurn",
      ({ detail }) => Effect.fail(new NotPromoted({ kind: "blocked", detail }))
    )
  }
})
