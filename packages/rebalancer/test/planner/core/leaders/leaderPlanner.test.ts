import { assert, describe, it } from "@effect/vitest"

import { makeLeaderPlanner } from "../../../../src/planner/core/leaders/leaderPlanner.ts"
import { seededNoise } from "../../../support/seededNoise.ts"

const nodes = ["n1", "n2", "n3"]

/** Ninety groups on three nodes; readings of writes are off by 10 %, and of what a write costs by 2 %. */
const makeWorld = (seed: number) => {
  const noise = seededNoise(seed)
  const step = makeLeaderPlanner({ maxDetour: 10 })
  const leaders = Array.from({ length: 90 }, (_, index) => nodes[index % 3] ?? "")
  let down: string | undefined
  const read = () => ({
    nodes: nodes.map((id) => ({ id, condition: id === down ? ("dead" as const) : ("active" as const) })),
    groups: leaders.map((leader, index) => ({
      id: `g${index}`,
      leader,
      voters: nodes,
      writes: (1000 / (index + 1)) * (1 + noise() / 10),
      writeMillis: Object.fromEntries(nodes.map((node) => [node, 20 * (1 + noise() / 50)]))
    }))
  })
  return {
    leaders,
    /** Kills a node, whose groups elect others, and brings it back. */
    restart: (node: string) => {
      down = node
      const others = nodes.filter((other) => other !== node)
      for (const [group, leader] of leaders.entries()) {
        if (leader === node) leaders[group] = others[group % 2] ?? ""
      }
      assert.deepStrictEqual(step(read()).handOvers, [], "while a node is down the others are even")
      down = undefined
    },
    /** Plans, carries out the first `most` handovers, and returns how many were wanted. */
    round: (most = Infinity): number => {
      const { handOvers } = step(read())
      for (const { group, to } of handOvers.slice(0, most)) leaders[Number(group.slice(1))] = to
      return handOvers.length
    }
  }
}

/** The leader of a group after n3 has given its third to the others. */
const drained = (index) => nodes[index % 3 === 2 ? index % 2 : index % 3]

describe("makeLeaderPlanner", () => {
  it("refills a node after its drain with leaders that the drain has not just moved", () => {
    const step = makeLeaderPlanner({ maxDetour: 10 })
    const plan = (condition, leaderOf) =>
      step({
        nodes: nodes.map((id) => ({ id, condition: id === "n3" ? condition : "active" })),
        groups: Array.from({ length: 30 }, (_, index) => ({
          id: String(index),
          leader: leaderOf(index),
          voters: nodes,
          writes: 0,
          writeMillis: { n1: 1, n2: 1, n3: 1 }
        }))
      })
    plan("active", (index) => nodes[index % 3])
    plan("draining", drained)
    const { handOvers } = plan("active", drained)
    assert.isAtLeast(handOvers.length, 9)
    assert.isEmpty(handOvers.filter(({ group }) => Number(group) % 3 === 2))
  })

  it("hands over nothing in 1,000 rounds of noise once leaders and writes are even", () => {
    const { round } = makeWorld(1)
    for (let first = 0; first < 50; first++) round()
    for (let later = 0; later < 1000; later++) assert.strictEqual(round(), 0, `round ${later}`)
  })

  it("returns the share of a node that was away, with the fewest handovers, though only two may run at a time", () => {
    const { leaders, restart, round } = makeWorld(2)
    for (let first = 0; first < 50; first++) round()
    restart("n2")
    for (let left = 30; left > 0; left -= 2) assert.strictEqual(round(2), left)
    assert.strictEqual(leaders.filter((leader) => leader === "n2").length, 30)
    for (let later = 0; later < 100; later++) assert.strictEqual(round(), 0, `round ${later}`)
  })
})
