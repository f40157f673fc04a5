import { assert, describe, it } from "@effect/vitest"

import { diffPlans } from "../../../src/planner/core/explain/diffPlans.ts"
import { explainNode, explainShard } from "../../../src/planner/core/explain/explain.ts"
import { sayHotNode } from "../../../src/planner/core/explain/sentences.ts"
import { whatIf } from "../../../src/planner/core/model/whatIf.ts"
import { afterPlan, clusterOf, loadsOf, planUnlimited, times } from "../../support/plans.ts"

const giant = clusterOf({ n1: times(10, 10), n2: times(10, 10), n3: [500] })
const decided = { snapshot: giant, plan: planUnlimited(giant) }

describe("a plan explains", () => {
  it("a node that stays hot, with the shard to blame and the remedy", () => {
    const node = explainNode(decided, "n3")
    assert.strictEqual(
      node?.sentences.at(-1),
      "n3 stays hot (ops at 214 % of its fair share): shard 20 alone is 214 % of a fair share; split its keys"
    )
    assert.deepStrictEqual(node?.heaviest[0]?.shard, 20)
    assert.include(explainNode(decided, "n3", "slot")?.sentences.at(-1), "slot 20 alone")
    assert.strictEqual(decided.plan.hot.map(sayHotNode)[0], node?.sentences.at(-1))
  })

  it("a shard that stays, with the best other home", () => {
    const shard = explainShard(decided, 20)
    assert.deepStrictEqual(shard?.replicas, ["n3"])
    assert.match(shard?.sentences.at(-1) ?? "", /best other node, n1, would carry 257 %/)
  })

  it.each([
    [
      { n1: [...times(100, 0.1), ...times(20, 10)], n2: times(10, 10) },
      /takes 5 other shards off n1, and that is enough/
    ],
    [{ n1: times(104, 1), n2: times(96, 1) }, /n1 carries 104 % of its fair share, so nothing has to leave/],
    [{ n1: [1, 500], n2: times(10, 10) }, /n1 stays hot .*: shard 1 alone is 166 % of a fair share/]
  ])("a light shard that stays, with what its node gives instead or why it gives nothing", (loads, reason) => {
    const snapshot = clusterOf(loads)
    const light = explainShard({ snapshot, plan: planUnlimited(snapshot) }, 0)
    assert.match(light?.sentences.at(-1) ?? "", reason)
  })

  it("a shard that moves, with what its nodes carry before and after", () => {
    const snapshot = clusterOf({ a: times(10, 10), b: [] })
    const plan = planUnlimited(snapshot)
    const [move] = plan.moves
    assert.strictEqual(
      explainShard({ snapshot, plan }, move?.shard ?? -1)?.sentences.at(-1),
      `shard ${move?.shard} moves from a to b: a falls from 200 % to 180 % of its fair share, b rises to 20 %`
    )
  })

  it("nothing about a shard or node that does not exist", () => {
    assert.strictEqual(explainShard(decided, 21), undefined)
    assert.strictEqual(explainNode(decided, "n4"), undefined)
  })
})

describe("what if", () => {
  it("two nodes are added and one is drained", () => {
    const snapshot = clusterOf({ a: times(12, 10), b: times(12, 10), c: times(12, 10) })
    const imagined = whatIf(snapshot, { add: 2, drain: ["c"] })
    const after = afterPlan(imagined, planUnlimited(imagined))
    assert.deepStrictEqual(
      after.nodes.map(({ id }) => id),
      ["a", "b", "c", "new-1", "new-2"]
    )
    assert.deepStrictEqual(loadsOf(after), [90, 90, 0, 90, 90])
  })

  it("two plans differ, the difference is named", () => {
    const snapshot = clusterOf({ a: times(12, 10), b: times(12, 10), c: times(12, 10) })
    const idle = planUnlimited(snapshot)
    const drained = planUnlimited(whatIf(snapshot, { drain: ["c"] }))
    assert.lengthOf(diffPlans(idle, drained).added, 12)
    assert.deepStrictEqual(diffPlans(drained, idle), { added: [], dropped: drained.moves })
  })
})
