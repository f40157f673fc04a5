/** Keeps placement and drains from giving a group to a replica that may not lead, or whose node is being restarted. */
import { ConsensusError, ConsensusGroups, NotEligible } from "@coterie/election"
import { Membership, monotonicMillis } from "@coterie/membership"
import { makeSteadyCache } from "@coterie/membership/steadyCache"
import { Duration, Effect, Exit, Schedule } from "effect"

import { groupPhrase } from "../../../core/groupPhrase.ts"
import { Health } from "../../../Health.ts"
import type { NamedReading } from "../../../runtime/engines/core/chooseReadings.ts"
import { lastingFault } from "../../../runtime/engines/core/lastingFault.ts"
import { EngineHealth } from "../../../runtime/engines/EngineHealth.ts"
import { Turns } from "../../drain/Turns.ts"

/** For how long placement leaves a target out after a refusal. */
const passOverMillis = 120_000

/** A drain also moves the agents' leadership, and meanwhile nobody knows whose turn it is. That is no reason to pass a target over. */
const whileUnknown = { schedule: Schedule.spaced("500 millis"), times: 8 }

const placementKeepsMillis = 60_000

/** Both a reading and a drain take longer with more groups, so a fixed pace would make the cost quadratic. */
const drainKeepsMillis = (engines: ReadonlyArray<NamedReading>): number => {
  const groups = engines.reduce((sum, { reading }) => sum + reading.groups.length, 0)
  return Math.min(placementKeepsMillis, Math.max(10_000, 100 * groups))
}

/** The reading of `check` compares the replicas' data, so many transfers share one. */
const makeReadings = Effect.fnUntraced(function* (stopDeadline: Duration.Duration) {
  const [{ drainState }, health] = [yield* Health, yield* EngineHealth]
  const thorough = health.about({ nodes: [(yield* Membership).self], isThorough: true })
  // A node that stops without a handover costs an election, in which any replica may win.
  const inTime: Effect.Effect<ReadonlyArray<NamedReading>> = Effect.timeoutOrElse(thorough, {
    duration: Duration.divideUnsafe(stopDeadline, 5),
    orElse: () => health.latest
  })
  const forDrain = yield* makeSteadyCache(inTime, (exit) =>
    drainKeepsMillis(Exit.isSuccess(exit) ? exit.value : [])
  )
  const forPlacement = yield* makeSteadyCache(thorough, placementKeepsMillis)
  return Effect.flatMap(drainState, ({ _tag }) => (_tag === "Serving" ? forPlacement : forDrain).get)
})

/** Returns the engine with a check before each transfer, and the replicas that have failed it lately. */
export const checkTargets = Effect.fnUntraced(function* (
  engine: ConsensusGroups["Service"],
  stopDeadline: Duration.Duration
) {
  const [readings, turns] = [yield* makeReadings(stopDeadline), yield* Turns]
  const refusedAt = new Map<string, number>()
  const refuse = Effect.fnUntraced(function* (group: string, target: string, detail: string) {
    refusedAt.set(target, yield* monotonicMillis)
    return yield* new ConsensusError({
      group,
      operation: "transfer",
      reason: new NotEligible({ target, detail })
    })
  })
  const transferLeadership: ConsensusGroups["Service"]["transferLeadership"] = Effect.fnUntraced(
    function* (group, target, options) {
      const fault = lastingFault(yield* readings, group, target)
      if (fault !== undefined) return yield* refuse(group, target, fault)
      const move = {
        nodes: [target],
        what: `${groupPhrase(group, "the engine's leader")} is moving to ${target}`
      }
      return yield* turns.guard(move, engine.transferLeadership(group, target, options)).pipe(
        Effect.retry({ ...whileUnknown, while: ({ _tag }) => _tag === "InTurn" }),
        Effect.catchTag("InTurn", ({ detail }) => refuse(group, target, detail))
      )
    }
  )
  return {
    engine: ConsensusGroups.of({
      ...engine,
      // Read each time: an engine's capabilities are known only after its first answer.
      get capabilities() {
        return engine.capabilities
      },
      statuses: engine.statuses,
      transferLeadership
    }),
    passedOver: Effect.map(monotonicMillis, (now): ReadonlyArray<string> => {
      for (const [target, at] of refusedAt) if (now - at >= passOverMillis) refusedAt.delete(target)
      return [...refusedAt.keys()]
    })
  }
})
