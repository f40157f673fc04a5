import * as fc from "fast-check"
import { assert, describe, it } from "vitest"

import type { ExplainedPlan } from "../../../src/planner/core/model/plan.ts"
import { type ClusterSnapshot, makeSnapshot, type SnapshotInput } from "../../../src/planner/core/model/snapshot.ts"
import { planShards } from "../../../src/planner/core/planShards.ts"
import { makeSteadyPlanner } from "../../../src/planner/core/steadyPlanner.ts"

const whole = { maxMoves: 16_384, movesPerNode: 16_384 }

/** Numbers from 0 to 1 that look random, by slot. */
const noise = (slot: number, salt: number) => Math.abs(Math.sin(slot * 12.9898 + salt) * 43_758.5453) % 1

/** Nodes a, b and c with a third of the slots each, in one range. */
const cluster = (
  load: (slot: number, owner: string) => ReadonlyArray<number>,
  nodes: SnapshotInput["nodes"] = [{ id: "a" }, { id: "b" }, { id: "c" }],
  count = 16_384
): ClusterSnapshot => ({
  ...makeSnapshot({
    dimensions: ["cpu", "keys"],
    nodes,
    shards: Array.from({ length: count }, (_, slot) => {
      const owner = "abc".charAt(Math.floor((3 * slot) / count))
      return { replicas: [owner], load: load(slot, owner), size: load(slot, owner)[1] }
    })
  }),
  prefersRuns: true
})

const ownersAfter = ({ nodes, shards }: ClusterSnapshot, moves: ExplainedPlan["moves"]) => {
  const owners = Array.from(shards.replicas, (node) => nodes[node]?.id)
  for (const { shard, to } of moves) owners[shard] = to
  return owners
}
const rangesAfter = (snapshot: ClusterSnapshot, moves: ExplainedPlan["moves"]) =>
  ownersAfter(snapshot, moves).filter((owner, slot, owners) => owner !== owners[slot - 1]).length
const fullest = ({ balance }: ExplainedPlan) => Math.max(...balance.map(({ after }) => after))

/** Carries out one plan after the other, until a plan moves nothing or twelve are done. */
const lastPlan = (snapshot: ClusterSnapshot, left = 12): { snapshot: ClusterSnapshot; plan: ExplainedPlan } => {
  const plan = planShards(snapshot, whole)
  if (plan.moves.length === 0 || left === 1) return { snapshot, plan }
  const replicas = Int32Array.from(ownersAfter(snapshot, plan.moves), (owner) => "abc".indexOf(owner))
  return lastPlan({ ...snapshot, shards: { ...snapshot.shards, replicas } }, left - 1)
}

const even = (slot: number) => [noise(slot, 1), Math.floor(14 * noise(slot, 2))]
const drainingC = [{ id: "a" }, { id: "b" }, { id: "c", condition: "draining" as const }]

describe("a planner that prefers runs", () => {
  it.each<[string, ClusterSnapshot, number]>([
    ["drains a node", cluster(even, drainingC), 4],
    ["drains a node without load", cluster(() => [0, 0], drainingC), 4],
    ["drains a node with hot slots", cluster((slot) => [slot % 97 === 0 ? 100 * noise(slot, 3) : 0, 5], drainingC), 20],
    ["fills a new node", cluster(even, [{ id: "a" }, { id: "b" }, { id: "c" }, { id: "d" }]), 20],
    [
      "relieves a node with three times the keys",
      cluster((slot, owner) => even(slot).map((load) => (owner === "a" ? 3 * load : load))),
      12
    ],
    [
      "relieves a node with hundreds of scattered busy slots",
      cluster((slot, owner) => [slot % 7 === 0 ? (owner === "a" ? 3 : 1) * noise(slot, 1) : 0, 5]),
      80
    ],
    [
      "exchanges slots between a busy node and a full one",
      cluster((slot, owner) => even(slot).map((load, d) => (owner === "ab".charAt(d) ? 20 * load : load))),
      40
    ]
  ])("%s and keeps the map small", (_, snapshot, rangesMax) => {
    const plan = planShards(snapshot, whole)
    assert.isAtMost(rangesAfter(snapshot, plan.moves), rangesMax)
    assert.isAtMost(fullest(plan), 1.06)
    assert.deepStrictEqual(plan.stranded, [])
  })

  it("fills a new node with runs, though single slots would bring another node below its limit", () => {
    const nodes = [{ id: "a", limit: [Infinity, 32_000] }, { id: "b" }, { id: "c" }, { id: "d" }]
    const snapshot = { ...cluster(even, nodes), amounts: ["keys"] }
    const { moves } = planShards(snapshot, whole)
    const keysAtA = (made: ExplainedPlan["moves"]) =>
      ownersAfter(snapshot, made).reduce((sum, id, slot) => sum + (id === "a" ? even(slot)[1] : 0), 0)
    assert.isAbove(keysAtA([]), 32_000)
    assert.isAtMost(keysAtA(moves), 32_000)
    assert.isAtMost(rangesAfter(snapshot, moves), 20)
  })

  it("moves a few hot slots alone rather than with thousands of idle ones", () => {
    const snapshot = cluster((slot) => [slot < 5400 && slot % 600 === 0 ? 100 : 0, 0])
    assert.lengthOf(planShards(snapshot, whole).moves, 6)
  })

  it("moves hot slots alone where runs would take many more waves", () => {
    const snapshot = cluster((slot) => [slot < 5400 && slot % 14 === 0 ? 100 : 0, 0])
    assert.isAtMost(Math.max(...planShards(snapshot).moves.map(({ wave }) => wave)), 1)
  })

  it("moves runs in a plan that is cut short, too", () => {
    const snapshot = cluster(even, drainingC)
    const firstWave = planShards(snapshot).moves.filter(({ wave }) => wave === 0)
    assert.isAbove(firstWave.length, 200)
    assert.isAtMost(rangesAfter(snapshot, firstWave), 6)
  })

  it.each([1, 2, 3])("empties a node in few ranges, though it leaves the load uneven (seed %i)", (seed) => {
    // The load is far from even, and one target has no room.
    const fills = [0.32, 0.89, 0.43, 0.7]
    const meanKeys = [0.6, 0.25, 18, 2]
    const snapshot = makeSnapshot({
      dimensions: ["cpu", "keys", "memory"],
      nodes: [0, 1, 2, 3].map((node) => ({
        id: `n${node}`,
        condition: node === 0 ? "draining" : "active",
        limit: [Infinity, Infinity, 0.9 * 4096]
      })),
      shards: Array.from({ length: 16_384 }, (_, slot) => {
        const node = slot >> 12
        const keys = Math.floor(2 * meanKeys[node] * noise(slot, seed) + noise(slot, seed + 9))
        const cpu = keys > 0 && noise(slot, seed + 5) < (node === 1 ? 0.9 : 0.05) ? noise(slot, 7) : 0
        return {
          replicas: [`n${node}`],
          load: [cpu, keys, (fills[node] * keys) / meanKeys[node]],
          size: keys
        }
      })
    })
    const { moves } = planShards({ ...snapshot, prefersRuns: true }, whole)
    // In a pause no other move would make room.
    assert.deepStrictEqual(
      moves.map(({ from, wave }) => `${from} in wave ${wave}`),
      Array.from({ length: 4096 }, () => "n0 in wave 0")
    )
    assert.isAtMost(rangesAfter(snapshot, moves), 50)
  })

  it.each([1, 2, 3, 4])("keeps the map small over many plans where memory is short (seed %i)", (seed) => {
    // Four nodes with very different keys, many empty slots, and a drain from the fourth plan on.
    const nodes = [0, 1, 2, 3].map((node) => ({ id: `n${node}`, limit: [Infinity, 0.9 * 4096] }))
    const fills = [0.45, 0.7, 0.35, 0.93]
    const loads = Array.from({ length: 16_384 }, (_, slot) => {
      const meanKeys = [0.25, 18, 2, 0.6][((slot >> 12) + seed) % 4] ?? 0
      const keys = Math.floor(2 * meanKeys * noise(slot, seed) + noise(slot, seed + 9))
      return [keys, ((fills[slot >> 12] ?? 0) * keys) / meanKeys]
    })
    const owners = loads.map((_, slot) => `n${slot >> 12}`)
    const plan = makeSteadyPlanner({ ...whole, rest: 1 })
    const drained = `n${seed % 2 === 0 ? 2 : 0}`
    for (let round = 0; round < 8; round++) {
      const { moves } = plan({
        ...makeSnapshot({
          dimensions: ["keys", "memory"],
          nodes: nodes.map((node) =>
            round >= 3 && node.id === drained ? Object.assign({ condition: "draining" as const }, node) : node
          ),
          shards: loads.map((load, slot) => ({ replicas: [owners[slot] ?? ""], load, size: load[0] }))
        }),
        amounts: ["memory"],
        prefersRuns: true
      })
      for (const { shard, to, wave } of moves) if (wave === 0) owners[shard] = to
      assert.isAtMost(owners.filter((owner, slot) => owner !== owners[slot - 1]).length, 40, `plan ${round}`)
    }
    assert.notInclude(owners, drained)
  })

  it("leaves no node hot that single slots would relieve, adds no ranges, and keeps limits and pins", async () => {
    await fc.assert(
      fc.property(
        fc.record({
          salt: fc.nat(1000),
          skew: fc.integer({ min: 1, max: 8 }),
          weights: fc.array(fc.integer({ min: 0, max: 6 }), { minLength: 6, maxLength: 6 }),
          isDraining: fc.boolean(),
          limit: fc.integer({ min: 50, max: 2000 }),
          pin: fc.nat(599)
        }),
        ({ isDraining, limit, pin, salt, skew, weights }) => {
          const load = (slot: number, owner: string) =>
            [0, 1].map((d) => (weights[2 * "abc".indexOf(owner) + d] ?? 0) * noise(slot, salt + d) ** skew)
          const nodes = [{ id: "a" }, { id: "b", limit: [Infinity, limit] }, { id: "c" }]
          const snapshot = {
            ...cluster(load, isDraining ? nodes.with(2, drainingC[2] ?? assert.fail()) : nodes, 600),
            pins: [{ shard: pin, node: "a" }]
          }
          const runs = planShards(snapshot, whole)
          const singles = planShards({ ...snapshot, prefersRuns: false }, whole)
          const keysAtB = (moves: ExplainedPlan["moves"], from: ClusterSnapshot = snapshot) =>
            ownersAfter(from, moves).reduce(
              (sum, id, slot) => sum + (id === "b" ? snapshot.shards.load[2 * slot + 1] : 0),
              0
            )
          // To fill a node to its limit takes single slots.
          if (keysAtB(singles.moves) < 0.8 * limit)
            assert.isAtMost(rangesAfter(snapshot, runs.moves), rangesAfter(snapshot, singles.moves) + 10)
          assert.isAtMost(runs.stranded.length, singles.stranded.length)
          assert.strictEqual(ownersAfter(snapshot, runs.moves)[pin], "a")
          assert.isAtMost(keysAtB(runs.moves), Math.max(limit, keysAtB([])) + 1e-6)
          // A drain comes first, and runs may leave a rest. The next plans go on from there.
          const last = lastPlan(snapshot)
          assert.isAtMost(keysAtB(last.plan.moves, last.snapshot), limit + 1e-6)
          if (!isDraining && fullest(singles) <= 1.05) assert.isAtMost(fullest(last.plan), 1.1)
        }
      ),
      {
        numRuns: 30,
        // Runs stayed just above the limit, and each plan moved some in vain.
        examples: [[{ salt: 5, skew: 2, weights: [6, 0, 5, 4, 4, 3], isDraining: true, limit: 57, pin: 124 }]]
      }
    )
  })
})

const withKeysAtB = (keys: number): ClusterSnapshot => ({
  ...cluster(
    (_, owner) => [0, owner === "b" ? keys : 1],
    [{ id: "a" }, { id: "b", limit: [Infinity, 22] }, { id: "c" }],
    60
  ),
  amounts: ["keys"]
})

describe("the planner with a memory", () => {
  it("gives a node nothing that its latest amount has no room for, whatever the average says", () => {
    const plan = makeSteadyPlanner(whole)
    for (let round = 0; round < 20; round++) plan(withKeysAtB(0.9))
    const full = withKeysAtB(1.09)
    const { moves } = plan({ ...full, nodes: full.nodes.with(2, { id: "c", condition: "draining" }) })
    assert.deepStrictEqual(new Set(moves.map(({ to }) => to)), new Set(["a"]))
  })

  it("gives a node that is over its limit no empty slot either: the mover would wait for room", () => {
    const nodes = [{ id: "a" }, { id: "b", limit: [Infinity, 19] }, drainingC[2]]
    const snapshot = cluster((_, owner) => [0, owner === "c" ? 0 : 1], nodes, 60)
    const { moves } = makeSteadyPlanner(whole)({ ...snapshot, amounts: ["keys"] })
    assert.deepStrictEqual(new Set(moves.map(({ to }) => to)), new Set(["a"]))
  })

  it("names a hot key from its first reading on, and does not call it noise", () => {
    const { hot } = makeSteadyPlanner(whole)(cluster((slot) => [slot === 7 ? 120 : 1, 1], undefined, 60))
    assert.deepInclude(hot[0]?.reason, { _tag: "oneShard", shard: 7 })
  })

  it("stops blaming a slot for one slow command at the next reading", () => {
    const plan = makeSteadyPlanner(whole)
    plan(cluster((slot) => [slot === 7 ? 1200 : 1, 1], undefined, 60))
    const { hot } = plan(cluster(() => [1, 1], undefined, 60))
    assert.deepStrictEqual(
      hot.map(({ reason }) => reason._tag),
      ["uncertain"]
    )
  })

  it("lets no slot rest because its node has a new id", () => {
    const plan = makeSteadyPlanner(whole)
    plan(cluster(() => [1, 1], undefined, 60))
    const even60 = cluster(() => [1, 1], [{ id: "a" }, { id: "b" }, { id: "c" }, { id: "d" }], 60)
    const { moves } = plan({ ...even60, nodes: even60.nodes.with(0, { ...even60.nodes[0], id: "renamed" }) })
    assert.include(
      moves.map(({ from }) => from),
      "renamed"
    )
  })
})
