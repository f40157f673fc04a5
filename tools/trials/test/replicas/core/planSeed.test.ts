import { assert, it } from "vitest"

import { accidentKinds, planSeed } from "../../../src/replicas/core/planSeed.ts"

it("the first five seeds have every kind of change and of fault", () => {
  const rounds = [1, 2, 3, 4, 5].flatMap(
    (seed) => planSeed("etcd", seed, { groups: 12, rounds: 3, accidents: [] }).rounds
  )
  const kinds = new Set(rounds.flatMap(({ change, faults }) => [change, faults].flat()).map(({ kind }) => kind))
  assert.sameMembers([...kinds], ["join", "drain", "undrain", "death", "return", "crash", "reboot", "cut"])
})

it("any three seeds in a row have every accident, and both kinds of host", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const plans = [seed, seed + 1, seed + 2].map((one) => planSeed("rqlite", one))
    const kinds = new Set(plans.flatMap(({ accidents }) => accidents.map(({ kind }) => kind)))
    assert.sameMembers([...kinds], [...accidentKinds], `seed ${seed}`)
    assert.strictEqual(new Set(plans.map(({ isCareless }) => isCareless)).size, 2, `seed ${seed}`)
  }
})

it("a plan keeps four to six nodes in service, at most one dead, and strikes no dead node", () => {
  for (let seed = 1; seed <= 50; seed++) {
    const dead = new Set()
    const { accidents, rounds } = planSeed("etcd", seed, { groups: 12, rounds: 10 })
    let serving = accidents.some(({ kind }) => kind === "recreated") ? 6 : 5
    for (const { change, faults } of rounds) {
      serving += ["drain", "death"].includes(change.kind) ? -1 : 1
      if (change.kind === "death") dead.add(change.node)
      if (change.kind === "return") assert.isTrue(dead.delete(change.node), `seed ${seed}`)
      assert.isTrue(serving >= 4 && serving <= 6 && dead.size <= 1, `seed ${seed}`)
      assert.isFalse(
        faults.some(({ node }) => dead.has(node)),
        `seed ${seed}`
      )
    }
  }
})
