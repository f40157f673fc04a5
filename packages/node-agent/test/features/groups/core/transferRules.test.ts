import { assert, describe, it } from "@effect/vitest"

import {
  agentOfLeader,
  changeAfter,
  isUnheard,
  routeTransfer
} from "../../../../src/features/groups/core/transferRules.ts"
import { blind, observation, situation } from "./observations.ts"

/** Agents a1 and a2 beside the replicas n1 and n2; n1 leads, and n3 has no agent. */
const healthy = situation([observation("a1", "n1"), observation("a2", "n2")])

describe("the route of a transfer", () => {
  it("leads to the local engine node first, wherever the agents see the leader", () => {
    assert.deepStrictEqual(routeTransfer(healthy, "default", "a1"), {
      from: "n1",
      isLedElsewhere: false,
      skipsEngine: false
    })
    assert.deepStrictEqual(routeTransfer(healthy, "default", "a2"), {
      from: "n2",
      isLedElsewhere: true,
      skipsEngine: false
    })
  })

  it("passes over a local engine node that has just failed, but only if another replica leads", () => {
    assert.isTrue(routeTransfer(situation([observation("n1"), blind("n2")]), "default", "n2").skipsEngine)
    assert.isFalse(routeTransfer(situation([blind("n1"), observation("n2")]), "default", "n1").skipsEngine)
  })

  it("goes on to the leader's agent, and never back to this agent", () => {
    const view = healthy.groups[0] ?? assert.fail("no group")
    assert.strictEqual(agentOfLeader(view, "n1", "a2"), "a1")
    assert.isUndefined(agentOfLeader(view, "n1", "a1"))
    assert.isUndefined(agentOfLeader(view, "n3", "a2"))
  })
})

it("a transfer waits only for a living agent that has yet to name its replica", () => {
  assert.isTrue(isUnheard(healthy, "a3", "alive"))
  assert.isFalse(isUnheard(healthy, "a3", "dead"))
  assert.isFalse(isUnheard(healthy, "a2", "alive"))
  assert.isFalse(isUnheard(healthy, "n3", "alive"))
})

it("the history names the operator only where the target took over", () => {
  const asked = { cause: { kind: "operator" }, from: "n1", group: "default" }
  const change = { group: "default", from: "n1", to: "n2", term: 3 }
  assert.deepStrictEqual(changeAfter({ outcome: "moved", leader: "n2", term: 3 }, asked), {
    ...change,
    cause: asked.cause
  })
  assert.deepStrictEqual(changeAfter({ outcome: "movedElsewhere", leader: "n2", term: 3 }, asked), change)
  assert.isUndefined(changeAfter({ outcome: "moved", leader: "n1" }, asked))
  assert.isUndefined(changeAfter({ outcome: "unknown" }, asked))
})
