import { assert, describe, it } from "@effect/vitest"

import { makeSnapshot, planShards } from "../../../src/index.ts"
import { followPlans } from "../../support/followPlans.ts"

/** Topics in round-robin placement on all brokers but the last. */
const joined = ({ brokers, copies, partitions, topics }, fieldsOf) => ({
  dimensions: ["bytes"],
  nodes: Array.from({ length: brokers + 1 }, (_, index) => ({ id: `b${index}` })),
  shards: Array.from({ length: topics * partitions }, (_, index) => ({
    replicas: Array.from({ length: copies }, (_, copy) => `b${(index + copy) % brokers}`),
    ...fieldsOf(Math.floor(index / partitions) / topics, copies)
  }))
})

describe.each([
  { brokers: 6, topics: 10, partitions: 12, copies: 2 },
  { brokers: 9, topics: 10, partitions: 36, copies: 1 },
  { brokers: 12, topics: 30, partitions: 48, copies: 3 }
])("a broker that joins $brokers others", (size) => {
  it.each([
    ["are counted", (_, wanted) => ({ load: [10], wanted })],
    ["weigh the same", () => ({ load: [10] })],
    ["weigh nearly the same", (part) => ({ load: [10 + part] })]
  ])("gets a part of the topics' partitions, and no whole topics, if they %s", (_, fieldsOf) => {
    const { brokers, copies, partitions } = size
    const { cluster } = followPlans(joined(size, fieldsOf), { maxMoves: Math.ceil(partitions * size.topics * 0.1) })
    const taken = [...cluster.shards.keys()].filter((shard) => cluster.shards[shard].replicas.includes(`b${brokers}`))
    const counts = [...Map.groupBy(taken, (shard) => Math.floor(shard / partitions)).values()].map((own) => own.length)
    assert.isNotEmpty(counts)
    assert.isAtMost(Math.max(...counts), (2.5 * partitions * copies) / (brokers + 1))
  })
})

it.each([1, 2, 3, 4, 5, 6])("a join hands no lead over if followers cost as much as leaders (seed %i)", (seed) => {
  const { shards, ...cluster } = joined({ brokers: 6, topics: 4, partitions: 12, copies: 2 }, () => ({}))
  const loaded = shards.map(({ replicas }, shard) => ({
    replicas,
    load: [1 + ((shard * 37) % 50), 1 + ((shard * 11) % 23)]
  }))
  const snapshot = makeSnapshot({ ...cluster, dimensions: ["bytes", "cpu"], shards: loaded })
  const { moves } = planShards(snapshot, { maxMoves: 100, seed })
  assert.deepStrictEqual([...new Set(moves.map(({ kind }) => kind))], ["replica"])
})

it("the seed chooses among equally full givers", () => {
  const size = { brokers: 6, topics: 1, partitions: 12, copies: 1 }
  const snapshot = makeSnapshot(joined(size, (_, wanted) => ({ load: [10], wanted })))
  const givers = Array.from({ length: 20 }, (_, seed) => planShards(snapshot, { seed }).moves[0].from)
  assert.isAbove(new Set(givers).size, 3)
})

it.each([
  { before: [7, 7, 7], added: [2, 2, 2], maxMoves: 200 },
  { before: [7, 7.01, 7.02], added: [2, 2.01, 2.02], maxMoves: 200 },
  { before: [4, 4], added: [1, 1], maxMoves: 4 }
])("a node that has joined $before with others is drained with few extra copies", ({ added, before, maxMoves }) => {
  const nodes = [...before, ...added].map((cores, index) => ({ id: `n${index}`, capacity: [cores] }))
  const shards = Array.from({ length: 256 }, (_, shard) => ({
    replicas: before.map((_, copy) => `n${(shard + copy) % before.length}`),
    wanted: before.length,
    load: [1]
  }))
  const { cluster } = followPlans({ dimensions: ["replicas"], nodes, shards }, { maxMoves })
  const drained = { ...nodes[before.length], condition: "draining" }
  const snapshot = makeSnapshot({ ...cluster, nodes: nodes.with(before.length, drained) })
  const { moves } = planShards(snapshot, { maxMoves: Infinity })
  const copies = moves.filter(({ kind }) => kind === "replica")
  assert.isAtMost(copies.length, 1.2 * copies.filter(({ from }) => from === drained.id).length)
})
