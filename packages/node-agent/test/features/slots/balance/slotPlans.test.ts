import { makeSnapshot } from "@coterie/rebalancer"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"

import type { ValkeyCluster } from "../../../../src/engines/valkey/driver/valkey.ts"
import { makeSlotPlans } from "../../../../src/features/slots/balance/slotPlans.ts"

/** Plans for two primaries of which one has all slots; each reading finds another load, so each plan has another id. */
const plansOfBusyCluster = Effect.fn(function* (slots = 20) {
  const cluster = { basis: "at first", readings: 0 }
  const read = Effect.sync(() => {
    const hottest = ++cluster.readings * 3
    const snapshot = makeSnapshot({
      dimensions: ["cpu"],
      nodes: [{ id: "a" }, { id: "b" }],
      shards: Array.from({ length: slots }, (_, slot) => ({
        replicas: ["a"],
        load: [slot === 0 ? hottest : 1]
      }))
    })
    const assumed = {
      shards: new Set(["a", "b"]),
      draining: new Set<string>(),
      pins: new Map<number, string>(),
      isPaused: false
    }
    return { snapshot, assumed, basis: cluster.basis }
  })
  const servers: Pick<ValkeyCluster["Service"], "shards" | "commands"> = {
    shards: Effect.succeed([]),
    commands: () => Effect.succeed([])
  }
  const plans = yield* makeSlotPlans(servers, {}, { read, basis: Effect.sync(() => cluster.basis) })
  return { cluster, plans }
})

describe("the plan that an operator has seen", () => {
  it.effect("can be applied though the agent has planned again meanwhile", () =>
    Effect.gen(function* () {
      const { plans } = yield* plansOfBusyCluster()
      const seen = yield* plans.plan
      const next = yield* plans.plan
      assert.notStrictEqual(next.plan.id, seen.plan.id)
      assert.strictEqual(yield* plans.byId(seen.plan.id), seen)
      assert.strictEqual(yield* plans.latest, next)
    })
  )

  it.effect("is gone once a later plan finds that the cluster has changed", () =>
    Effect.gen(function* () {
      const { cluster, plans } = yield* plansOfBusyCluster()
      const seen = yield* plans.plan
      cluster.basis = "after a failover"
      yield* plans.plan
      assert.isUndefined(yield* plans.byId(seen.plan.id))
    })
  )

  it.effect("is gone once there is a plan that is 30 s newer", () =>
    Effect.gen(function* () {
      const { plans } = yield* plansOfBusyCluster()
      const seen = yield* plans.plan
      yield* TestClock.adjust("30 seconds")
      yield* plans.plan
      assert.isUndefined(yield* plans.byId(seen.plan.id))
    })
  )
})

describe("planning for 16,384 slots leaves the agent's thread free", () => {
  it.live.each(["plan", "whatIf"])("in %s", (kind) =>
    Effect.gen(function* () {
      const { plans } = yield* plansOfBusyCluster(16_384)
      if (kind === "whatIf") yield* plans.plan
      let turns = 0
      const timer = setInterval(() => turns++, 1)
      yield* kind === "plan" ? plans.plan : plans.whatIf(["add 1 node"])
      clearInterval(timer)
      // On this thread, the timer would get no turn at all.
      assert.isAbove(turns, 3)
    })
  )
})
