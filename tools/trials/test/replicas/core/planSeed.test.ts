import { assert, it } from "vitest"

import { planSeed } from "../../../src/replicas/core/planSeed.ts"

it("the first five seeds have every kind of change and of fault", () => {
  const rounds = [1, 2, 3, 4, 5].flatMap((seed) => planSeed("etcd", seed).rounds)
  const kinds = new Set(
    rounds.flatMap(({ change, faults }) => [change, faults].flat()).map(({ kind }) => kind)
  )
  assert.sameMembers([...kinds], ["join", "drain", "undrain", "death", "return", "crash", "reboot", "cut"])
})

it("a plan keeps four to six nodes in service, at most one dead, and strikes no dead node", () => {
  for (let seed = 1; seed <= 50; seed++) {
    const dead = new Set()
    let serving = 5
    for (const { change, faults } of planSeed("etcd", seed, { groups: 12, rounds: 10 }).rounds) {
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
