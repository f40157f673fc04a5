import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { makePlacer, makePlanner } from "../../../../src/features/replicas/coordinator/makePlanner.ts"
import { explainTargets } from "../../../../src/features/replicas/core/explainTargets.ts"

/** Nodes are letters. `x` and `y` are 150 ms from the others, and `apart` from each other. A capital letter is a dead voter. */
const pictureOf = (ids: string, groups: string[], { apart = 150, nodes = {}, wanted = 3, ...trips } = {}) => {
  const between = (one: string, other: string) =>
    [1, 150, apart][[one, other].filter((id) => id >= "x").length]
  const groupOf = (on: string, index: number) => {
    const voters = on.split("").map((id) => ({ name: id, node: id.toLowerCase(), isDead: id < "a" }))
    const replicas = voters.map(({ name, node }) => ({ name, node, sizeBytes: 30 }))
    return { group: `t${index}`, wanted, voters, replicas, moves: [], strays: [], isSettled: true }
  }
  return {
    nodes: new Map(
      ids.split("").map((id) => [id, Object.assign({ id, state: "up", isListed: true }, nodes[id])])
    ),
    groups: new Map(groups.map(groupOf).map((group) => [group.group, group])),
    beginning: new Map(),
    roundTrips: { between, slowdownMax: 10, ...trips }
  }
}

const targetsOf = (picture) =>
  [...makePlanner()(picture).moves.values()]
    .map(({ to }) => to)
    .toSorted()
    .join("")
const whyOf = (picture) =>
  explainTargets(picture.groups.get("t0"), picture, makePlanner()(picture)).join("\n")
const times = (count: number, on: string) => Array.from({ length: count }, () => on)
const drained = { isDrained: true }

describe("round trips", () => {
  it.each([150, 1])("keep a second voter from distant nodes that are %i ms apart", (apart) => {
    const picture = pictureOf("abxy", times(4, "abx"), { apart })
    assert.deepStrictEqual(
      [...makePlanner()(picture).moves.values()].map(({ from }) => from),
      ["x", "x"]
    )
  })

  it("don't count without locality", () => {
    const picture = pictureOf("abxy", times(4, "abx"))
    assert.strictEqual(targetsOf({ ...picture, roundTrips: undefined }), "yyy")
  })

  it("hold back the moves that need a link until it is measured", () => {
    const { between: measured } = pictureOf("", []).roundTrips
    const between = (one, other) => ([one, other].includes("d") ? undefined : measured(one, other))
    const picture = pictureOf("abxd", times(4, "abx"), { between })
    const sources = [...makePlanner()(picture).moves.values()].map(({ from }) => from)
    assert.deepStrictEqual([...new Set(sources)], ["x"])
  })

  it("make a repair take a near node, although a distant one is emptier, and a distant one if there is no other", () => {
    const picture = pictureOf("acdxy", ["aBx", "acd"], { apart: 1 })
    assert.oneOf(makePlanner()(picture).moves.get("t0").to, ["c", "d"])
    assert.include(whyOf(picture), "y is passed over: a write would take 149 ms longer")
    assert.strictEqual(targetsOf(pictureOf("axy", ["aBx"])), "y")
  })

  it("give way to zones, at a cost that is shown", () => {
    const nodes = { a: { zone: "1" }, b: { zone: "1" }, x: { zone: "2" }, y: { zone: "3" } }
    assert.include(
      whyOf(pictureOf("abxy", ["abx"], { nodes })),
      "after this move, a write takes 149 ms longer"
    )
    assert.include(whyOf(pictureOf("abxy", ["axy"], { nodes })), "spreading it over zones costs 149 ms")
  })

  it("decide which surplus voter goes", () => {
    assert.oneOf(makePlanner()(pictureOf("abxy", ["abxy"])).drops.get("t0"), ["x", "y"])
  })

  it.effect("give a new group a near majority", () =>
    Effect.gen(function* () {
      const places = yield* makePlacer().place("new", 3, { now: 0, picture: pictureOf("abcxy", ["abc"]) })
      assert.isAtLeast(places.filter(({ node }) => node < "x").length, 2)
    })
  )
})

describe("a disk", () => {
  const nodes = { d: { disk: { totalBytes: 100, freeBytes: 100 } } }

  it("takes what fits, counting the plan's other moves and those that have begun", () => {
    const picture = pictureOf("abcd", times(8, "abc"), { nodes })
    assert.strictEqual(targetsOf(picture), "ddd")
    picture.beginning.set("t7", { from: "a", to: "d" })
    assert.strictEqual(targetsOf(picture), "dd")
  })

  it("strands a drain rather than overflow", () => {
    const picture = pictureOf("abcd", times(4, "abc"), { nodes: { ...nodes, a: drained } })
    assert.strictEqual(makePlanner()(picture).stranded.size, 1)
  })
})

const failed = (atMillis: number) => ({ failure: { atMillis, problem: "start() failed" } })

describe("a target that has failed", () => {
  it("is tried after the others, although it is the emptiest", () => {
    const picture = pictureOf("bcde", ["Abc", "bce"], { nodes: { d: failed(1) } })
    assert.strictEqual(targetsOf(picture), "e")
    assert.include(whyOf(picture), "d is passed over: other nodes are tried first, because start() failed")
  })

  it("takes turns with another", () => {
    assert.strictEqual(targetsOf(pictureOf("bcde", ["Abc"], { nodes: { d: failed(2), e: failed(1) } })), "e")
  })
})
