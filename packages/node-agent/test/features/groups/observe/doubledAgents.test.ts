/** Agents beside one engine node, as after a copied `backend.url`. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"

import { eager, startFleet } from "../../../cli/localityFleet.ts"

const acting = { locality: eager, options: { minRounds: 1, persistenceRounds: 1 } }

describe("two agents beside the leader", () => {
  it.effect("are named by every agent, and only one of them decides", () =>
    Effect.gen(function* () {
      const { agentAt, looks, run, world } = yield* startFleet({ ...acting, copied: { n1: "far" } })
      yield* TestClock.adjust("5 seconds")
      for (const node of ["far", "n1", "n2"]) {
        const { out } = yield* run(["status"], node)
        assert.include(
          out,
          "! far and n1 both watch far, and only far decides [agent.sharedReplica]\n  set backend.url of n1 to the engine node beside it",
          node
        )
      }
      assert.match((yield* run(["why", "group", "db"], "n1")).out, /the agent beside far decides/)
      const decided = yield* agentAt("n1").locality?.evaluateNow ?? Effect.succeed([])
      assert.deepInclude(decided[0]?.action, { _tag: "Stay", reason: { _tag: "notLeader", leader: "far" } })
      assert.lengthOf(yield* world.transfers, 0)
      yield* looks(1)
      const [first, ...others] = yield* world.transfers
      assert.deepInclude(first, { group: "db", target: "n1" })
      assert.lengthOf(others, 0)
    })
  )
})
