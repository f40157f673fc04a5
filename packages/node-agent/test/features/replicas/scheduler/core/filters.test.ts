import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { explainTargets } from "../../../../../src/features/replicas/scheduler/core/explainTargets.ts"
import { makePlacer, makePlanner } from "../../../../../src/features/replicas/scheduler/makePlanner.ts"

/**
 * Nodes are letters. `x` and `y` are 150 ms from the others, and `apart` from each other. A capital letter is a dead
 * voter.
 */
const statusOf = (ids: string, groups: string[], { apart = 150, nodes = {}, wanted = 3, ...trips } = {}) => {
  const between = (one: string, other: string) => [1, 150, apart][[one, other].filter((id) => id >= "x").length]
  const groupOf = (on: string, index: number) => {
    const voters = on.split("").map((id) => ({ name: id, node: id.toLowerCase(), isDead: id < "a" }))
    const replicas = voters.map(({ name, node }) => ({ name, node, sizeBytes: 30 }))
    return {
      group: `t${index}`,
      wanted,
      voters,
      replicas,
      moves: [],
      strays: [],
      states: new Map(),
      isSettled: true
    }
  }
  return {
    nodes: new Map(ids.split("").map((id) => [id, Object.assign({ id, state: "up", isListed: true }, nodes[id])])),
    groups: new Map(groups.map(groupOf).map((group) => [group.group, group])),
    beginning: new Map(),
    roundTrips: { between, slowdownMax: 10, ...trips }
  }
}

const targetsOf = (cluster) =>
  [...makePlanner()(cluster).moves.values()]
    .map(({ to }) => to)
    .toSorted()
    .join("")
const whyOf = (cluster) => explainTargets(cluster.groups.get("t0"), cluster, makePlanner()(cluster)).join("\n")
const times = (count: number, on: string) => Array.from({ length: count }, () => on)
const drained = { isDrained: true }

describe("round trips", () => {
  it.each([150, 1])("keep a second voter from distant nodes that are %i ms apart", (apart) => {
    const cluster = statusOf("abxy", times(4, "abx"), { apart })
    assert.deepStrictEqual(
      [...makePlanner()(cluster).moves.values()].map(({ from }) => from),
      ["x", "x"]
    )
  })

  it("don't count without locality", () => {
    const cluster = statusOf("abxy", times(4, "abx"))
    assert.strictEqual(targetsOf({ ...cluster, roundTrips: undefined }), "yyy")
  })

  it("hold back the moves that need a link until it is measured", () => {
    const { between: measured } = statusOf("", []).roundTrips
    const between = (one, other) => ([one, other].includes("d") ? undefined : measured(one, other))
    const cluster = statusOf("abxd", times(4, "abx"), { between })
    const sources = [...makePlanner()(cluster).moves.values()].map(({ from }) => from)
    assert.deepStrictEqual([...new Set(sources)], ["x"])
  })

  it("make a repair take a near node, although a distant one is emptier, and a distant one if there is no other", () => {
    const cluster = statusOf("acdxy", ["aBx", "acd"], { apart: 1 })
    assert.oneOf(makePlanner()(cluster).moves.get("t0").to, ["c", "d"])
    assert.include(whyOf(cluster), "y is passed over: a write would take 149 ms longer")
    assert.strictEqual(targetsOf(statusOf("axy", ["aBx"])), "y")
  })

  it("give way to zones, at a cost that is shown", () => {
    const nodes = { a: { zone: "1" }, b: { zone: "1" }, x: { zone: "2" }, y: { zone: "3" } }
    assert.include(whyOf(statusOf("abxy", ["abx"], { nodes })), "after this move, a write takes 149 ms longer")
    assert.include(whyOf(statusOf("abxy", ["axy"], { nodes })), "spreading it over zones costs 149 ms")
  })

  it("decide which surplus voter goes", () => {
    assert.oneOf(makePlanner()(statusOf("abxy", ["abxy"])).drops.get("t0"), ["x", "y"])
  })

  it.effect("give a new group a near majority", () =>
    Effect.gen(function* () {
      const places = yield* makePlacer().place("new", 3, { now: 0, cluster: statusOf("abcxy", ["abc"]) })
      assert.isAtLeast(places.filter(({ node }) => node < "x").length, 2)
    })
  )
})

/** The other groups that move while `t0` has its voters `on` these nodes, and adds one. */
const growing = (others, on, to, status = {}) => {
  const cluster = statusOf("abcd", [on, ...others])
  Object.assign(cluster.groups.get("t0"), { isSettled: false, ...status })
  if (to !== undefined) cluster.beginning.set("t0", { to, cause: "missing" })
  return [...makePlanner()(cluster).moves.keys()].filter((group) => group !== "t0")
}

describe("beside a group that is growing", () => {
  it.each([
    ["c", undefined],
    ["c", "a"],
    ["ac", "a"],
    ["ac", undefined],
    ["ac", "b"]
  ])("no replica moves to the node that the group will fill (voters %s, adding %s)", (on, to) =>
    assert.isEmpty(growing(["acd"], on, to))
  )

  it("balancing goes on if that group is blocked, or is adding its last voter", () => {
    assert.isNotEmpty(growing(times(4, "acd"), "c", "a", { progress: { kind: "Blocked" } }))
    assert.isNotEmpty(growing(times(4, "acd"), "ac", "b"))
  })
})

describe("a disk", () => {
  const nodes = { d: { disk: { totalBytes: 100, freeBytes: 100 } } }

  it("takes what fits, counting the plan's other moves and those that have begun", () => {
    const cluster = statusOf("abcd", times(8, "abc"), { nodes })
    assert.strictEqual(targetsOf(cluster), "ddd")
    cluster.beginning.set("t7", { from: "a", to: "d" })
    assert.strictEqual(targetsOf(cluster), "dd")
  })

  it("strands a drain rather than overflow", () => {
    const cluster = statusOf("abcd", times(4, "abc"), { nodes: { ...nodes, a: drained } })
    assert.strictEqual(makePlanner()(cluster).stranded.size, 1)
  })
})

const failed = (atMillis: number) => ({ failure: { atMillis, problem: "start() failed" } })

describe("a target that has failed", () => {
  it("is tried after the others, although it is the emptiest", () => {
    const cluster = statusOf("bcde", ["Abc", "bce"], { nodes: { d: failed(1) } })
    assert.strictEqual(targetsOf(cluster), "e")
    assert.include(whyOf(cluster), "d is passed over: other nodes are tried first, because start() failed")
  })

  it("takes turns with another", () => {
    assert.strictEqual(targetsOf(statusOf("bcde", ["Abc"], { nodes: { d: failed(2), e: failed(1) } })), "e")
  })
})
