import { assert, describe, it } from "@effect/vitest"

import { makeSnapshot, makeSteadyPlanner, planShards, SnapshotInvalid } from "../../../src/index.ts"

const input = {
  dimensions: ["bytes"],
  nodes: [{ id: "a" }, { id: "b" }],
  shards: [5, 5, 5, 5].map((load) => ({ replicas: ["a"], load: [load] }))
}
const withNode = (fields) => ({ nodes: [{ id: "a", ...fields }] })
const withShard = (fields) => ({ shards: [{ name: "t", replicas: ["a"], load: [5], ...fields }] })

describe("the planner's input", () => {
  it.each([
    [withShard({ load: 7 }), "load of shard t is 7: it must be a list with one number for each dimension, such as [7]"],
    [withShard({ load: undefined }), "load of shard t is undefined"],
    [withShard({ wanted: "3" }), 'wanted of shard t is "3"'],
    [withShard({ followerLoad: 1 }), "followerLoad of shard t is 1"],
    [withShard({ replicas: "a" }), 'replicas of shard t is "a": it must be a list of node ids'],
    [withShard({ replicas: [{ id: "a" }] }), "it must be a list of node ids"],
    [{ dimensions: ["bytes", "cpu"] }, "no shard's load has 2 numbers"],
    [{ dimensions: "bytes" }, 'dimensions is "bytes": it must be a list'],
    [{ nodes: ["a"] }, 'nodes[0] is "a": it must be an object'],
    [{ nodes: [{}] }, "nodes[0] has no id"],
    [withNode({ zone: "x" }), 'nodes[0] has the unknown field "zone"'],
    [withNode({ status: "dead" }), "Did you mean condition?"],
    [withShard({ wantd: 2 }), "Did you mean wanted?"],
    [{ tenants: [{ shards: [0], require: ["ssd"] }] }, "Did you mean requires?"],
    [{ pin: [] }, 'the input has the unknown field "pin"'],
    [withNode({ domains: "rack-1" }), 'domains of a is "rack-1": it must be a list'],
    [withNode({ limit: 100 }), "limit of a is 100: it must be a list"],
    [withNode({ capacity: ["8"] }), 'capacity of a has "8": it must be a finite number'],
    [withNode({ capacity: [Infinity] }), "capacity of a has Infinity"],
    [{ amounts: 5 }, "amounts is 5: it must be a list"],
    [{ amounts: ["byte"] }, 'amounts has "byte": it must be one of bytes'],
    [{ pins: { 0: "a" } }, 'pins is {"0":"a"}: it must be a list'],
    [{ pending: [{ shard: 0 }] }, "pending[0] has no to"],
    [{ tenants: [{ shards: [0], requires: "ssd" }] }, 'requires of tenant 0 is "ssd"']
  ])("is refused with %j", (fields, message) => {
    assert.throws(() => planShards(makeSnapshot({ ...input, ...fields })), message)
  })

  it("is told of a limit that was meant as a fraction, although a node is hot too", () => {
    const nodes = input.nodes.map(({ id }) => ({ id, capacity: [100], limit: [0.85] }))
    const { hot, rest } = planShards(makeSnapshot({ ...input, nodes }))
    assert.lengthOf(hot, 1)
    assert.include(rest.detail, "a is over its limit of bytes")
  })

  it("must go through makeSnapshot", () => {
    assert.throws(() => planShards(input), SnapshotInvalid, "build the snapshot with makeSnapshot")
  })

  it("may have numbers as ids, and a condition that is undefined", () => {
    const nodes = [{ id: 1, condition: undefined }, { id: 2 }]
    const shards = input.shards.map(({ load }) => ({ replicas: [1], load }))
    assert.lengthOf(planShards(makeSnapshot({ ...input, nodes, shards })).moves, 2)
  })
})

describe("the planner's settings", () => {
  const snapshot = makeSnapshot(input)

  it.each([{ maxMoves: 0 }, { movesPerNode: 0 }, { start: Number.NaN }, { settle: "0.05" }, { effort: -1 }])(
    "are refused with %o",
    (settings) => {
      const message = `setting ${Object.keys(settings)[0]} is`
      assert.throws(() => planShards(snapshot, settings), RangeError, message)
      assert.throws(() => makeSteadyPlanner(settings), RangeError, message)
    }
  )

  it("are refused if one is misspelt", () => {
    assert.throws(
      () => planShards(snapshot, { maxmoves: 1 }),
      RangeError,
      /maxmoves is not an option.*Did you mean maxMoves\?/
    )
  })

  it.each([
    [5, "setting penaltyOf is 5: it must be a function"],
    [() => undefined, "penaltyOf has returned undefined"],
    [() => Number.NaN, "penaltyOf has returned NaN"],
    [() => -1, "penaltyOf has returned -1"]
  ])("are refused with the penaltyOf %s", (penaltyOf, message) =>
    assert.throws(() => planShards(snapshot, { penaltyOf }), RangeError, message)
  )

  it("have their defaults where they are undefined", () => {
    const names = ["start", "settle", "maxMoves", "movesPerNode", "effort", "rest", "seed"]
    const settings = Object.fromEntries(names.map((name) => [name, undefined]))
    assert.deepStrictEqual(planShards(snapshot, settings), planShards(snapshot))
  })

  it.each([{ maxMoves: Infinity }, { maxMoves: 2.5 }, { start: 0.03 }, { start: 0, settle: 0 }, { seed: -0.5 }])(
    "may be %o",
    (settings) => assert.lengthOf(planShards(snapshot, settings).moves, 2)
  )
})
