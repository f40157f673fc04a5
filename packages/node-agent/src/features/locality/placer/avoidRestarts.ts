/** Keeps placement and drains from giving a group to a replica whose node is being restarted. */
import { ConsensusError, ConsensusGroups, NotEligible } from "@coterie/election"
import { monotonicMillis } from "@coterie/membership"
import { Effect, Schedule } from "effect"

import { groupPhrase } from "../../../core/groupPhrase.ts"
import { Turns } from "../../drain/Turns.ts"

/** For how long placement leaves a target out after a refusal. */
const passOverMillis = 120_000

/**
 * A drain also moves the agents' leadership, and meanwhile nobody knows whose turn it is. That is no reason to pass a
 * target over.
 */
const whileUnknown = { schedule: Schedule.spaced("500 millis"), times: 8 }

/** Returns the engine with a check before each transfer, and the replicas that have failed it lately. */
export const avoidRestarts = Effect.fnUntraced(function* (engine: ConsensusGroups["Service"]) {
  const turns = yield* Turns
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
