import { assert, describe, it } from "@effect/vitest"

import type { LeaderGroup, LeaderPlan, LeaderReading } from "../../../../src/planner/core/leaders/groups.ts"
import { planLeaders } from "../../../../src/planner/core/leaders/planLeaders.ts"
import type { NodeCondition } from "../../../../src/planner/core/model/snapshot.ts"
import { seededRandom } from "../../../support/seededNoise.ts"

const settings = { maxDetour: 10 }
const threeNodes = ["n1", "n2", "n3"]

const nodesOf = (conditions: Readonly<Record<string, NodeCondition>>) =>
  Object.entries(conditions).map(([id, condition]) => ({ id, condition }))

/** A group with three voters that are all equally near, and 10 writes per second. */
const group = (index: number, leader: string | undefined, other: Partial<LeaderGroup> = {}): LeaderGroup => ({
  id: `g${index}`,
  leader,
  voters: threeNodes,
  writes: 10,
  writeMillis: { n1: 5, n2: 5, n3: 5 },
  ...other
})

const groupsLedBy = (leaders: ReadonlyArray<string>, writesOf = (index: number) => 10 + index / 100) =>
  leaders.map((leader, index) => group(index, leader, { writes: writesOf(index) }))

/** Few groups have most of the writes. */
const skewed = (index: number): number => 1000 / (index + 1)

const active = nodesOf({ n1: "active", n2: "active", n3: "active" })

const leadersBy = ({ wanted }: LeaderPlan) => {
  const counts: Record<string, number> = {}
  for (const node of wanted.values()) counts[node] = (counts[node] ?? 0) + 1
  return counts
}

describe("planLeaders", () => {
  it("gives a node that came back its share of 90 groups, with the fewest handovers", () => {
    const groups = groupsLedBy(Array.from({ length: 90 }, (_, index) => (index < 45 ? "n1" : "n3")))
    const plan = planLeaders({ groups, nodes: active }, settings)
    assert.deepStrictEqual(leadersBy(plan), { n1: 30, n2: 30, n3: 30 })
    assert.strictEqual(plan.handOvers.length, 30)
    assert.isTrue(plan.handOvers.every(({ cause, to }) => to === "n2" && cause === "leaders"))
  })

  it("chooses which leaders move so that the writes are even too", () => {
    const groups = groupsLedBy(
      Array.from({ length: 90 }, (_, index) => (index % 2 === 0 ? "n1" : "n3")),
      skewed
    )
    const plan = planLeaders({ groups, nodes: active }, settings)
    const total = groups.reduce((sum, group) => sum + group.writes, 0)
    assert.deepStrictEqual(leadersBy(plan), { n1: 30, n2: 30, n3: 30 })
    assert.strictEqual(plan.handOvers.length, 30)
    for (const node of threeNodes) {
      const carried = groups.reduce((sum, { id, writes: own }) => sum + (plan.wanted.get(id) === node ? own : 0), 0)
      assert.isBelow((3 * carried) / total, 1.2, node)
    }
  })

  it("moves nothing when leaders and writes are nearly even", () => {
    const groups = groupsLedBy(["n1", "n1", "n2", "n2", "n3"], (index) => 100 + index)
    assert.deepStrictEqual(planLeaders({ groups, nodes: active }, settings).handOvers, [])
  })

  it("exchanges leaders when one node has most of the writes", () => {
    const groups = groupsLedBy(["n1", "n1", "n2", "n2", "n3", "n3"], (index) => (index < 2 ? 100 : 1))
    const plan = planLeaders({ groups, nodes: active }, settings)
    assert.strictEqual(plan.handOvers.length, 2)
    assert.isTrue(plan.handOvers.every(({ cause }) => cause === "writes"))
    assert.notStrictEqual(plan.wanted.get("g0"), plan.wanted.get("g1"))
  })

  it("empties a node that drains, and says which groups have no other place", () => {
    const groups = [group(0, "n1", { voters: ["n1"] }), group(1, "n1"), group(2, "n1"), group(3, "n2")]
    const plan = planLeaders({ groups, nodes: nodesOf({ n1: "draining", n2: "active", n3: "active" }) }, settings)
    assert.strictEqual(leadersBy(plan)["n1"], 1)
    assert.deepStrictEqual(plan.stranded, ["g0"])
    assert.deepStrictEqual(
      plan.handOvers.map(({ cause, group }) => [group, cause]),
      [
        ["g1", "draining"],
        ["g2", "draining"]
      ]
    )
  })

  it("leaves groups alone that nobody leads, or that a dead or unknown node leads", () => {
    const groups = [group(0, "n3"), group(1, "n9"), group(2, undefined), group(3, "n1")]
    const plan = planLeaders({ groups, nodes: nodesOf({ n1: "active", n2: "active", n3: "dead" }) }, settings)
    assert.deepStrictEqual([...plan.wanted], [["g3", "n1"]])
  })

  it("brings a leader home that costs more than maxDetour, though leaders are even then no more", () => {
    const writeMillis = { n1: 5, n2: 8, n3: 250 }
    const groups = threeNodes.map((leader, index) => group(index, leader, { writeMillis }))
    const plan = planLeaders({ groups, nodes: active }, settings)
    assert.deepStrictEqual(plan.handOvers, [
      { group: "g2", from: "n3", to: plan.wanted.get("g2") ?? "", cause: "detour" }
    ])
    assert.notStrictEqual(plan.wanted.get("g2"), "n3")
  })

  it("lets a leader stay whose cost trembles around the limit", () => {
    const groups = [group(0, "n1", { writeMillis: { n1: 15.9, n2: 5 } })]
    assert.deepStrictEqual(planLeaders({ groups, nodes: active }, settings).handOvers, [])
  })

  it("is as even as any placement allows, with as few handovers, in 400 random small clusters", () => {
    for (let seed = 1; seed <= 400; seed++) {
      const reading = randomReading(seed)
      const plan = planLeaders(reading, settings)
      const [unevenness, moves] = bestOfAll(reading)
      assert.strictEqual(unevennessOf(reading, [...plan.wanted.values()]), unevenness, `seed ${seed}`)
      assert.strictEqual(plan.handOvers.length, moves, `seed ${seed}`)
    }
  })
})

/** Four nodes, one of which may drain; up to seven groups with equal writes and one to four voters. */
const randomReading = (seed: number): LeaderReading => {
  const random = seededRandom(seed)
  const ids = ["n1", "n2", "n3", "n4"]
  const nodes = ids.map((id, index) => ({
    id,
    condition: index === 3 && random() < 0.4 ? ("draining" as const) : ("active" as const)
  }))
  const groups = Array.from({ length: 1 + Math.floor(random() * 7) }, (_, index) => {
    const voters = ids.filter(() => random() < 0.7)
    const leader = voters[Math.floor(random() ** 2 * voters.length)]
    const writeMillis = Object.fromEntries(ids.map((id) => [id, random() < 0.8 ? 5 : 100]))
    return { id: `g${index}`, leader, voters, writes: 0, writeMillis }
  })
  return { nodes, groups }
}

/** Where a group may be led from, by the rules as a person would say them. */
const allowedFor = ({ leader = "", voters, writeMillis }: LeaderGroup, nodes: LeaderReading["nodes"]) => {
  const open = voters.filter((voter) => nodes.some(({ condition, id }) => id === voter && condition === "active"))
  const best = Math.min(...open.map((node) => writeMillis[node] ?? Infinity))
  const near = open.filter((node) => (writeMillis[node] ?? Infinity) <= best + settings.maxDetour)
  return near.length > 0 ? near : [leader]
}

const unevennessOf = ({ nodes }: LeaderReading, leaders: ReadonlyArray<string>): number =>
  nodes.reduce((sum, { id }) => sum + leaders.filter((leader) => leader === id).length ** 2, 0)

/** Tries every placement: the least unevenness, and the fewest handovers that reach it. */
const bestOfAll = (reading: LeaderReading): readonly [number, number] => {
  const led = reading.groups.filter(({ leader }) => leader !== undefined)
  const allowed = led.map((group) => allowedFor(group, reading.nodes))
  let best: readonly [number, number] = [Infinity, Infinity]
  const visit = (placed: ReadonlyArray<string>): void => {
    if (placed.length < led.length) {
      for (const node of allowed[placed.length] ?? []) visit([...placed, node])
      return
    }
    const moves = placed.filter((node, index) => node !== led[index]?.leader).length
    const unevenness = unevennessOf(reading, placed)
    if (unevenness < best[0] || (unevenness === best[0] && moves < best[1])) best = [unevenness, moves]
  }
  visit([])
  return best
}
