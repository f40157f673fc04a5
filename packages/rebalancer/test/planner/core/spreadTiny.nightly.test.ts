import { assert, describe, it } from "@effect/vitest"

import { makeSnapshot, planShards } from "../../../src/index.ts"
import { replicasAfter } from "../../support/followPlans.ts"

const times = (length, make) => Array.from({ length }, (_, index) => make(index))
const nodesOf = (count, fields?) => times(count, (node) => ({ id: `n${node}`, ...fields?.(node) }))
/** Ten shards led by each of the first `used` nodes. */
const ring = (used, loadOf = (shard) => 40 + ((shard * 37) % 21)) =>
  times(used * 10, (shard) => ({ replicas: [`n${shard % used}`, `n${(shard + 1) % used}`], load: [loadOf(shard)] }))

/** Follows the first wave of each plan, as the loop does. Returns each node's new replicas and leaders. */
const place = (nodes, old, { count, load, settings = {} }) => {
  const fresh = times(count, () => ({ replicas: [], wanted: 2, load: [load] }))
  const cluster = { dimensions: ["bytes"], amounts: ["bytes"], nodes, shards: [...old, ...fresh] }
  for (let plans = 0; ; plans++) {
    assert.isBelow(plans, 500)
    const moves = planShards(makeSnapshot(cluster), settings).moves.filter(({ wave }) => wave === 0)
    if (moves.length === 0) break
    for (const move of moves) cluster.shards[move.shard].replicas = replicasAfter(cluster, move)
  }
  return {
    replicas: nodes.map(({ id }) => fresh.filter(({ replicas }) => replicas.includes(id)).length),
    leaders: nodes.map(({ id }) => fresh.filter(({ replicas }) => replicas[0] === id).length)
  }
}

/** The largest difference between a node's count and its share. */
const errorOf = (counts, shareOf) => Math.max(...counts.map((count, node) => Math.abs(count - shareOf(node))))

const plans = [{}, { maxMoves: 1 }, { maxMoves: 1000 }, { movesPerNode: 1 }]

describe.each([0, 0.01, 2].flatMap((load) => plans.map((settings) => ({ load, settings }))))(
  "new tiny shards (%j)",
  (given) => {
    it.each([12, 11])("and their leaders are spread evenly over 12 nodes, of which %i have shards", (used) => {
      const { leaders, replicas } = place(nodesOf(12), ring(used), { ...given, count: 24 })
      assert.isAtMost(
        errorOf(replicas, () => 4),
        2
      )
      assert.isAtMost(
        errorOf(leaders, () => 2),
        1
      )
    })

    it("are spread by capacity", () => {
      const nodes = nodesOf(6, (node) => ({ capacity: [node < 3 ? 3 : 1] }))
      const { leaders, replicas } = place(nodes, [...ring(6), ...ring(3), ...ring(3)], { ...given, count: 36 })
      assert.isAtMost(
        errorOf(replicas, (node) => (node < 3 ? 18 : 6)),
        3
      )
      assert.isAtMost(
        errorOf(leaders, (node) => (node < 3 ? 9 : 3)),
        2
      )
    })

    it("go less often to a node that is near its limit", () => {
      const nodes = nodesOf(6, (node) => ({ limit: [node === 0 ? 1050 : 5000] }))
      const { replicas } = place(
        nodes,
        ring(6, () => 50),
        { ...given, count: 24 }
      )
      assert.isAtMost(replicas[0], 3)
      assert.isAtMost(
        errorOf(replicas.slice(1), () => 9),
        2
      )
    })
  }
)

it("does not send a new topic to a new node, although the others have many empty shards", () => {
  const { replicas } = place(nodesOf(12), [...ring(11), ...ring(11, () => 0)], { count: 24, load: 0 })
  assert.isAtMost(Math.max(...replicas), 7)
})
