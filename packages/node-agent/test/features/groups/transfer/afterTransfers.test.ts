/** What the agents report right after handovers. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { TestClock } from "effect/testing"

import { leaderChanges, leaderNews } from "../../../../src/features/groups/core/leaderChanges.ts"
import { StoreReport } from "../../../../src/features/groups/responses.ts"
import { startFleet } from "../../../cli/localityFleet.ts"

describe("right after handovers", () => {
  it.effect("engine shows what a write costs, before the new leader's agent has made a pass", () =>
    Effect.gen(function* () {
      const { looks, run } = yield* startFleet({ options: { minRounds: 1 } })
      const costs = Effect.map(run(["engine", "--json"], "n2"), ({ out }) => {
        const [group] = Schema.decodeSync(Schema.fromJsonString(StoreReport))(out).groups
        return { leader: group?.leader, millis: group?.replicas.map(({ writeMs }) => writeMs) }
      })
      yield* looks(3)
      const { millis } = yield* costs
      assert.notInclude(millis, undefined)
      yield* run(["leader", "db", "--transfer", "n1"])
      yield* TestClock.adjust("3 seconds")
      assert.deepStrictEqual(yield* costs, { leader: "n1", millis })
    })
  )

  it.effect("an agent that missed the leader in between still names the right ones", () =>
    Effect.gen(function* () {
      const { agentAt, looks, run, world } = yield* startFleet({
        locality: { mode: "act" },
        options: { minRounds: 1 }
      })
      yield* (agentAt("far").locality ?? assert.fail()).setStance("paused")
      yield* looks(3)
      yield* run(["leader", "db", "--transfer", "n1"])
      const { handovers, locality } = agentAt("n1")
      assert(locality !== undefined)
      yield* locality.setStance("draining")
      yield* locality.evaluateNow
      const { leader, term } = yield* world.leadership("db")
      const now = [{ name: "db", leader, term }]
      const changes = leaderChanges(new Map([["db", "far"]]), now, yield* handovers.all)
      assert.deepStrictEqual(
        changes.map(({ from, to }) => `${from}>${to}`),
        ["far>n1", "n1>n2"]
      )
      assert.match(leaderNews(changes)[0] ?? "", /^n1 leads group db, which far led before: .* requested it$/)
    })
  )
})
