import { assert, describe, it } from "@effect/vitest"

import { allSteps, planSeed } from "../../../src/deployments/core/planSeed.ts"
import { fits, isSound, settingsOf } from "../../../src/deployments/core/settings.ts"

describe.each([
  ["sentinel", 20],
  ["cluster", 14],
  ["nats", 12],
  ["etcd", 8],
  ["rqlite", 7]
])("the seeds of %s", (engine, count) => {
  const round = (first) => Array.from({ length: count }, (_, index) => planSeed(engine, first + index))

  it("begin with the stock deployment", () => assert.isEmpty(planSeed(engine, 0).settings))

  it(`have every setting in each round of ${count}`, () => {
    for (const first of [1, count + 1, 2 * count + 1])
      assert.sameMembers([...new Set(round(first).flatMap(({ settings }) => settings))], settingsOf(engine))
  })

  it("include a sound deployment, which Coterie must accept", () =>
    assert.isTrue(round(1).some(({ settings }) => isSound(settings))))

  it("have one to three settings that fit together, and every step", () => {
    for (const { seed, settings, steps } of [...round(1), ...round(count + 1)]) {
      assert.include([1, 2, 3], settings.length, `seed ${seed}`)
      assert.isTrue(
        settings.every((setting, index) => fits(setting, settings.slice(0, index))),
        `seed ${seed}`
      )
      assert.sameMembers(steps, allSteps)
    }
  })

  it("give the same plan each time, and other combinations in the next round", () => {
    const combinations = (first) => round(first).map(({ settings }) => settings)
    assert.deepStrictEqual(round(1), round(1))
    assert.notDeepEqual(combinations(1), combinations(count + 1))
  })
})
