/** Runs failovers one at a time, for operators and for placement. */
import { monotonicMillis } from "@coterie/membership"
import { Effect, Metric, Semaphore } from "effect"

import { EngineHealth } from "../../engines/EngineHealth.ts"
import type { EnginePrimaries, PrimaryGroup } from "../../engines/EnginePrimaries.ts"
import { HandOverFailed } from "../../engines/HandOver.ts"
import { endingOfFailover, executor } from "../groups/executor.ts"
import type { LeaderCause } from "../groups/history/LeaderChange.ts"

const failoversTotal = Metric.counter("slots_failovers_total", {
  description: "Failovers that this agent asked for, by outcome: moved, denied, timedOut or unknown",
  incremental: true
})

export type Failovers = Effect.Success<ReturnType<typeof makeFailovers>>

/** The scope closes only when no failover is running. */
export const makeFailovers = Effect.fnUntraced(function* ({ choosesSuccessor = false }: EnginePrimaries) {
  const health = yield* EngineHealth
  const { handOver } = yield* executor
  const turn = yield* Semaphore.make(1)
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
    const fromTerm = choosesSuccessor ? group.term : undefined
    const asked = { group: group.name, ...(choosesSuccessor ? { fromTerm } : { to }), cause }
    const done = yield* handOver({
      group: group.name,
      to,
      choosesSuccessor,
      successors: choosesSuccessor ? group.replicas.map(({ name }) => name) : [to],
      acceptsUnchecked,
      read: readGroup(health, group),
      cause,
      what: `${group.name} is failing over to ${to}`,
      fromTerm,
      send: Effect.suspend(() => group.failOver(to, { acceptsUnchecked })),
      endingOf: endingOfFailover(({ term }) => term)
    }).pipe(
      Effect.tapError(({ kind, reason }) =>
        reason === "blocked" ? Effect.void : count(kind === "unknown" ? (reason ?? kind) : "denied", asked)
      )
    )
    yield* count("moved", asked)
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
const readGroup = Effect.fnUntraced(function* (health: EngineHealth["Service"], { primary }: PrimaryGroup) {
  for (const { reading } of yield* health.inspect({ isThorough: true })) {
    const group = reading.groups.find(({ leader, rule }) => rule === "promotion" && leader === primary?.name)
    if (group !== undefined) return { reading, group }
  }
  return yield* new HandOverFailed({ kind: "notNow", detail: `${primary?.name} could not be read as a primary` })
})
