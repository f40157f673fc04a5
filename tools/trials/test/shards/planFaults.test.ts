import { assert, describe, it } from "vitest"

import { planFaults, planStandbys } from "../../src/shards/planFaults.ts"

const seeds = Array.from({ length: 50 }, (_, index) => index + 1)
const everywhere = ["kill", "pause", "terminate", "block", "cut", "hang", "throw", "unsendable", "storeDown"]
const forgetting = ["emptied", "restored"]

describe("planFaults", () => {
  it("plans each fault once, and a store that forgets only where there is a store", () => {
    for (const seed of seeds) {
      const kinds = (place: "postgres" | "peers"): Array<string> => planFaults(seed, place).map(({ kind }) => kind)
      assert.sameMembers(kinds("peers"), everywhere)
      assert.sameMembers(kinds("postgres"), [...everywhere, ...forgetting])
    }
  })

  it("gives each seed its own order, and the same plan every time", () => {
    const orders = seeds.map((seed) =>
      planFaults(seed, "postgres")
        .map(({ kind }) => kind)
        .join()
    )
    assert.strictEqual(new Set(orders).size, seeds.length)
    assert.deepStrictEqual(planFaults(7, "postgres"), planFaults(7, "postgres"))
  })

  it("lets faults overlap, but has the store forget only when the cluster has recovered", () => {
    const overlapping = seeds.flatMap((seed) => planFaults(seed, "postgres")).filter((fault) => !fault.awaitsRecovery)
    assert.sameMembers([...new Set<string>(overlapping.map(({ kind }) => kind))], everywhere)
  })
})

describe("planStandbys", () => {
  it("gives each seed one run with state and one without, and CI's seeds state at both places", () => {
    for (const seed of seeds)
      assert.notStrictEqual(planStandbys(seed, "postgres") === undefined, planStandbys(seed, "peers") === undefined)
    assert.deepStrictEqual([planStandbys(1, "postgres"), planStandbys(2, "peers")], [1, 1])
  })

  it("tries no standby, one and two at each place", () => {
    for (const place of ["postgres", "peers"] as const)
      assert.sameMembers([...new Set(seeds.map((seed) => planStandbys(seed, place)))], [undefined, 0, 1, 2])
  })
})
