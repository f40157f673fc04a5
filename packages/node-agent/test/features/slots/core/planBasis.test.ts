import { assert, it } from "@effect/vitest"

import { pinOfSlot } from "../../../../src/features/drain/core/pins.ts"
import { planBasis } from "../../../../src/features/slots/core/planBasis.ts"
import { shard } from "./clusters.ts"

const splitAt = (slot: number, primary = "a1") => [
  { ...shard(1, primary), ranges: [{ first: 0, last: slot }] },
  { ...shard(1, "b1"), ranges: [{ first: slot + 1, last: 16_383 }] }
]

it("a plan is outdated by a move, a failover, a drain and a pin, but not by the order of the shards", () => {
  const nothing = { drained: [], pins: [] }
  const basis = planBasis(splitAt(7), nothing)
  assert.strictEqual(planBasis(splitAt(7).toReversed(), nothing), basis)
  const changed = [
    planBasis(splitAt(8), nothing),
    planBasis(splitAt(7, "a2"), nothing),
    planBasis(splitAt(7), { ...nothing, drained: ["n1"] }),
    planBasis(splitAt(7), { ...nothing, pins: [{ ...pinOfSlot(3), node: "b1" }] })
  ]
  assert.notInclude(changed, basis)
})
