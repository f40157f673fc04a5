import { InMemoryGroups } from "@coterie/election"
import { assertLinearCost } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"

import { LeaderLocality } from "../src/index.ts"
import { agent, reasonOf } from "./support/agent.ts"

/** An agent whose node leads so many groups, and is far from their other voters. */
const leading = (size: number, mode: "advise" | "act") =>
  Layer.merge(
    agent({
      world: {
        groups: Object.fromEntries(
          Array.from({ length: size }, (_, index) => [`g${index}`, { leader: "far", voters: ["far", "n1", "n2"] }])
        ),
        rtt: (from, to) => (from === "far" || to === "far" ? 80 : 1),
        ownRtt: true
      },
      options: {
        policy: "quorumLatency",
        mode,
        minRounds: 1,
        persistenceRounds: 1,
        persistence: 0,
        settle: 0
      }
    }),
    Logger.layer([])
  )

describe("LeaderLocality: the cost of a group does not grow with their number", () => {
  it.effect("in a pass that wants to move every leader, and when each decision is explained", () =>
    assertLinearCost(300, (size) =>
      Effect.gen(function* () {
        const locality = yield* LeaderLocality
        const decisions = yield* locality.evaluateNow
        assert.strictEqual(decisions.filter((one) => reasonOf(one)?._tag === "advised").length, size)
        for (const { group } of decisions) yield* locality.explain(group)
      }).pipe(Effect.provide(leading(size, "advise")))
    )
  )

  it.effect("in a drain", () =>
    assertLinearCost(300, (size) =>
      Effect.gen(function* () {
        const locality = yield* LeaderLocality
        yield* locality.setStance("draining")
        yield* locality.evaluateNow
        assert.lengthOf(yield* (yield* InMemoryGroups).transfers, size)
      }).pipe(Effect.provide(leading(size, "act")))
    )
  )
})
