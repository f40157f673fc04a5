import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import {
  emptyFirst,
  explainShard,
  findSnapshotFault,
  makeSnapshot,
  makeSteadyPlanner,
  makeWarmPlanner,
  readReplay,
  sayDrop,
  sayMove,
  type SnapshotInput,
  writeReplay
} from "../../../src/index.ts"
import { planUnlimited } from "../../support/plans.ts"
import { seededRandom } from "../../support/seededNoise.ts"

type Nodes = Record<string, Partial<SnapshotInput["nodes"][number]>>

/** Nodes are letters, and so `{ t1: "abc" }` is a group on three nodes. Each group wants three replicas. */
const groupsOn = (ids: string, groups: Record<string, string>, { nodes = {}, wanted = 3, ...more } = {}) =>
  makeSnapshot({
    dimensions: ["replicas"],
    nodes: ids.split("").map((id) => Object.assign({ id }, nodes[id])),
    shards: Object.entries(groups).map(([name, on]) => ({ name, replicas: on.split(""), wanted, load: [1] })),
    ...more
  })

const changesOf = (snapshot) => {
  const { drops, moves } = planUnlimited(snapshot)
  return [
    ...drops.map(({ name, node }) => `${name} -${node}`),
    ...moves.filter(({ kind }) => kind === "replica").map(({ from = "+", name, to }) => `${name} ${from}${to}`)
  ]
}

const zones = (names: string): Nodes =>
  Object.fromEntries(names.split("").map((zone, index) => ["abcdefgh"[index], { domains: [zone] }]))

describe("a group that states how many replicas it wants", () => {
  it("gets the missing ones on the emptiest nodes", () => {
    const snapshot = groupsOn("abcde", { t1: "a", t2: "abc" })
    assert.deepStrictEqual(changesOf(snapshot), ["t1 +d", "t1 +e"])
    const [first] = planUnlimited(snapshot).moves
    assert.strictEqual(sayMove({ ...first, unit: "group" }), "group t1 gets a replica on d: it should have 3")
  })

  it("is placed in three zones when it is new", () => {
    const snapshot = groupsOn("abcde", { t1: "" }, { nodes: zones("xxyyz") })
    assert.deepStrictEqual(changesOf(snapshot), ["t1 +a", "t1 +c", "t1 +e"])
  })

  it("crowds a zone rather than stay short", () => {
    const snapshot = groupsOn("abcdef", { t1: "abcd" }, { nodes: zones("xyzzzz"), wanted: 5 })
    assert.deepStrictEqual(changesOf(snapshot), ["t1 +e"])
  })

  it("is spread by its own number, also beside a larger group", () => {
    const { moves } = planUnlimited(
      makeSnapshot({
        dimensions: ["replicas"],
        nodes: Object.entries(zones("xxyyzz")).map(([id, node]) => Object.assign({ id }, node)),
        shards: [
          { replicas: ["a", "b", "c"], wanted: 3, load: [1] },
          { replicas: ["a", "c", "d", "e", "f"], wanted: 5, load: [1] }
        ]
      })
    )
    assert.deepInclude(moves[0], { shard: 0, from: "a", cause: "domain" })
  })

  it("is stranded when no node can take a replica", () => {
    const snapshot = groupsOn("abc", { t1: "ab" }, { nodes: { c: { condition: "suspect" } } })
    const plan = planUnlimited(snapshot)
    assert.deepStrictEqual(plan.stranded, [{ shard: 0, name: "t1", node: undefined }])
    assert.include(explainShard({ plan, snapshot }, "t1").sentences[1], "should have 3 replicas")
  })

  it.each([
    ["on a dead node", { b: { condition: "dead" } }, "t1 -b"],
    ["on a suspect node", { a: { condition: "suspect" } }, "t1 -a"],
    ["in a crowded zone", zones("xxyz"), "t1 -b"],
    ["on the fullest node", { d: { capacity: [0.5] }, a: { capacity: [1] } }, "t1 -d"],
    ["that does not lead", {}, "t1 -b"]
  ])("drops a surplus replica %s", (_, nodes, change) => {
    const snapshot = groupsOn("abcd", { t1: "abcd" }, { nodes })
    assert.deepStrictEqual(changesOf(snapshot), [change])
    const plan = planUnlimited(snapshot)
    assert.isUndefined(plan.rest)
    assert.strictEqual(emptyFirst(snapshot, plan), plan)
    assert.match(sayDrop(plan.drops[0]), /^shard t1 drops its replica on .: it should have only 3$/)
  })

  it.each([
    ["has not begun", "abc", "a"],
    ["has both replicas", "abcd", "a"],
    ["has lost its source", "bc", "a"],
    ["only adds", "bc", undefined],
    ["is over", "bcd", "a"]
  ])("needs nothing more during a move that %s", (_, t1, from) => {
    assert.isEmpty(changesOf(groupsOn("abcde", { t1 }, { pending: [{ shard: "t1", from, to: "d" }] })))
  })

  it("gets the same plan from every planner, and from a replay", () => {
    const snapshot = groupsOn("abcde", { t1: "abcd", t2: "ab", t3: "abc", t4: "abc" })
    const plan = planUnlimited(snapshot)
    const warm = makeWarmPlanner(snapshot)
    const replayed = planUnlimited(Effect.runSync(readReplay(writeReplay(snapshot))))
    for (const other of [makeSteadyPlanner()(snapshot), warm.plan(), warm.plan(), replayed])
      assert.deepStrictEqual([other.moves, other.drops], [plan.moves, plan.drops])
  })

  it("is repaired and balanced by its load, if loads differ", () => {
    const plan = planUnlimited(
      makeSnapshot({
        dimensions: ["bytes"],
        nodes: ["a", "b", "c", "d"].map((id) => ({ id })),
        shards: [
          { replicas: ["a", "b"], wanted: 2, load: [10] },
          { replicas: ["c"], wanted: 2, load: [5] },
          { replicas: ["a", "c", "d"], wanted: 2, load: [5] }
        ]
      })
    )
    assert.deepStrictEqual(
      [plan.moves.map(({ to }) => to), plan.drops.map(({ node }) => node), plan.balance[0].after],
      [["d"], ["a"], 1]
    )
  })
})

/** Starts some moves of each plan and ends some, in a random order, until nothing is left to do. */
const settleSlowly = (ids: string, groups: Record<string, string>, random: () => number) => {
  let pending = []
  let moves = 0
  for (let round = 0; round < 1000; round++) {
    const plan = planUnlimited(groupsOn(ids, groups, { pending }))
    if (plan.moves.length + pending.length === 0) return { moves, plan }
    for (const { from, name, to } of plan.moves) {
      if (random() < 0.7 || pending.some(({ shard }) => shard === name)) continue
      pending.push({ shard: name, from, to })
      moves++
    }
    const ended = pending.filter(() => random() < 0.6)
    for (const { from, shard, to } of ended) groups[shard] = groups[shard].replace(from, to)
    pending = pending.filter((move) => !ended.includes(move))
  }
  throw new Error("still moving after 1000 rounds")
}

describe("groups of equal weight", () => {
  it.each([
    [12, "abcd", "e"],
    [12, "abcde", "f"],
    [12, "abc", "def"],
    [7, "abcd", "ef"],
    [100, "abcdef", "g"]
  ])("end at most one apart with the fewest moves: %i on %s, joined by %s", (count, old, joined) => {
    for (let seed = 1; seed <= 10; seed++) {
      const groups = Object.fromEntries(
        Array.from({ length: count }, (_, group) => [
          `t${group}`,
          [0, 1, 2].map((copy) => old[(3 * group + copy) % old.length]).join("")
        ])
      )
      const { moves, plan } = settleSlowly(old + joined, groups, seededRandom(seed))
      const counts = (old + joined).split("").map((id) => Object.values(groups).filter((on) => on.includes(id)).length)
      assert.isAtMost(Math.max(...counts) - Math.min(...counts), 1, `seed ${seed}`)
      assert.strictEqual(moves, joined.length * Math.floor((3 * count) / counts.length), `seed ${seed}`)
      assert.deepStrictEqual([plan.rest._tag, plan.hot], ["balanced", []])
    }
  })

  it("are refilled in a large cluster, although only full nodes are in the right zone", () => {
    const nodes = Array.from({ length: 60 }, (_, node) => ({
      id: `n${node}`,
      domains: [`z${Math.min(node, 2)}`]
    }))
    const shards = Array.from({ length: 20 }, (_, group) => ({
      replicas: group === 0 ? ["n1", "n2"] : ["n0", "n1", `n${2 + group}`],
      wanted: 3,
      load: [1]
    }))
    const { moves } = planUnlimited(makeSnapshot({ dimensions: ["replicas"], nodes, shards }))
    assert.deepStrictEqual(
      moves.map(({ to }) => to),
      ["n0"]
    )
  })
})

describe("a snapshot", () => {
  it("takes every field from objects, with shards by name", () => {
    const snapshot = makeSnapshot({
      dimensions: ["cpu"],
      nodes: [{ id: "a" }, { id: "b" }],
      shards: [
        { replicas: ["a", "b"], load: [4] },
        { name: "t", replicas: ["b", "a"], load: [8], followerLoad: [1] }
      ],
      pins: [{ shard: "t", node: "b" }],
      tenants: [{ shards: [0, "t"] }],
      resting: ["t"],
      amounts: ["cpu"]
    })
    assert.deepStrictEqual([...snapshot.shards.followerLoad], [4, 1])
    assert.deepInclude(snapshot, {
      pins: [{ shard: 1, node: "b" }],
      tenants: [{ shards: [0, 1] }],
      resting: [1],
      amounts: ["cpu"]
    })
  })

  it("gives a node without a capacity that of the others", () => {
    const snapshot = groupsOn("abc", { t1: "a", t2: "b", t3: "c" }, { nodes: { a: { capacity: [100] } }, wanted: 1 })
    assert.isEmpty(changesOf(snapshot))
  })

  it("says what is wrong with its groups", () => {
    assert.throws(() => groupsOn("a", { t1: "a" }, { wanted: 2.5 }), /wanted of shard t1 is 2.5/)
    assert.throws(() => groupsOn("a", { t1: "a" }, { resting: ["t2"] }), /no shard is named t2/)
    assert.include(findSnapshotFault(groupsOn("ab", { t1: "aba" })), "shard t1 has two copies on a")
    const snapshot = groupsOn("a", { t1: "a", t2: "a" })
    const faultWith = (columns) => findSnapshotFault({ ...snapshot, shards: { ...snapshot.shards, ...columns } })
    assert.include(faultWith({ names: ["t", "t"] }), "two shards have one name: t")
    assert.include(faultWith({ wanted: Int32Array.of(3, 4) }), "wanted of shard t2 is 4")
    assert.include(faultWith({ wanted: Int32Array.of(3) }), "shards.wanted has 1 entries")
  })
})
