/** The scenario pack: clusters on which balancers are known to fail, and what must hold in each. */
import type { SnapshotNode } from "../../src/planner/core/model/snapshot.ts"
import type { Scenario, WorldShard } from "./simulateRounds.ts"

/** What must be true of a scenario; rounds count from 0. */
export interface Expectation {
  /** From this round on no active node carries more than `fullest` of its fair share. */
  readonly balanced?: { readonly from: number; readonly fullest: number }
  /** From this round on nothing moves for balance. */
  readonly steadyFrom?: number
  /** Most moves in all. */
  readonly movesMax?: number
  /** Nodes without a shard from this round on. */
  readonly empty?: { readonly from: number; readonly nodes: ReadonlyArray<string> }
  /** Why a node stays hot in the last plan. */
  readonly hot?: string
  /** No node is ever given more than its limit. */
  readonly limitsHold?: boolean
  /** Copies of a shard in one outermost domain, at the end. */
  readonly copiesPerDomain?: number
  /** From this round on the node carries at most so much. */
  readonly relieved?: { readonly from: number; readonly node: string; readonly load: number }
  /** Shards that are with this node at the end. */
  readonly stays?: Readonly<Record<number, string>>
}

/** A scenario with its expectations. */
export type Fixture = Scenario & { readonly expect: Expectation }

const times = <A>(count: number, make: (index: number) => A): ReadonlyArray<A> =>
  Array.from({ length: count }, (_, index) => make(index))
const nodes = (count: number, of: (index: number) => Partial<SnapshotNode> = () => ({})) =>
  Object.fromEntries(times(count, (index) => [`n${index}`, of(index)]))
/** `count` shards of one load on a node. */
const on = (node: string, count: number, ...load: ReadonlyArray<number>): ReadonlyArray<WorldShard> =>
  times(count, () => ({ replicas: [node], load }))
/** `each` shards of one load on each of the first `count` nodes. */
const spread = (count: number, each: number, ...load: ReadonlyArray<number>) =>
  times(count, (index) => on(`n${index}`, each, ...load)).flat()
/** 20 shards with three copies on the nodes with these numbers. */
const tripled = (...homes: ReadonlyArray<number>): ReadonlyArray<WorldShard> =>
  times(20, () => ({ replicas: homes.map((index) => `n${index}`), load: [10] }))

/** All of them, by the names that they go by. */
export const scenarios: ReadonlyArray<Fixture> = [
  {
    name: "ping-pong",
    nodes: nodes(3),
    shards: [...on("n0", 10, 100), ...on("n2", 9, 100)],
    expect: { balanced: { from: 5, fullest: 1.11 }, steadyFrom: 5, movesMax: 6 }
  },
  {
    name: "giant",
    nodes: nodes(3),
    shards: [...on("n0", 1, 900), ...on("n0", 9, 10), ...on("n1", 1, 100), ...on("n2", 1, 100)],
    expect: { steadyFrom: 20, movesMax: 9, hot: "oneShard", stays: { 0: "n0" } }
  },
  {
    name: "scale-out-100",
    nodes: nodes(101),
    shards: spread(100, 10, 10),
    expect: { balanced: { from: 20, fullest: 1.02 }, steadyFrom: 20, movesMax: 9 }
  },
  {
    name: "unit-mix",
    dimensions: ["bytes", "queries"],
    nodes: nodes(2),
    shards: [...on("n0", 20, 2 ** 36, 10_000), ...on("n1", 20, 2 ** 36, 0)],
    expect: { balanced: { from: 10, fullest: 1.11 }, steadyFrom: 10 }
  },
  {
    name: "inverse",
    dimensions: ["bytes", "queries"],
    nodes: nodes(2),
    shards: [...on("n0", 20, 1.3 * 2 ** 36, 2.5), ...on("n1", 20, 2 ** 36, 2500)],
    expect: { balanced: { from: 10, fullest: 1.12 }, steadyFrom: 10 }
  },
  {
    name: "zipf-256",
    nodes: nodes(10),
    shards: times(256, (rank) => ({ replicas: [`n${rank % 10}`], load: [1000 / (rank + 1) ** 0.9] })),
    expect: { balanced: { from: 20, fullest: 1.26 }, steadyFrom: 20, movesMax: 40, hot: "oneShard" }
  },
  {
    name: "nan-one",
    nodes: nodes(4),
    shards: [...on("n0", 20, 10), ...on("n1", 5, 10), ...on("n1", 1, Number.NaN), ...on("n2", 5, 10)],
    expect: { balanced: { from: 10, fullest: 1.25 }, steadyFrom: 10, stays: { 25: "n1" } }
  },
  {
    name: "hot-node-cpu95",
    nodes: nodes(4, () => ({ limit: [100] })),
    shards: [...on("n0", 19, 5), ...on("n1", 2, 5), ...on("n2", 2, 5), ...on("n3", 2, 5)],
    expect: { balanced: { from: 10, fullest: 1.13 }, steadyFrom: 10 }
  },
  {
    name: "inflight-overshoot",
    nodes: nodes(2),
    shards: on("n0", 40, 10),
    moveRounds: 3,
    expect: { balanced: { from: 10, fullest: 1.06 }, movesMax: 20 }
  },
  {
    name: "drain-hot",
    nodes: nodes(4),
    shards: [...on("n0", 30, 10), ...spread(4, 10, 10)],
    events: [{ round: 1, nodes: { n0: { condition: "draining" } } }],
    expect: { empty: { from: 7, nodes: ["n0"] }, balanced: { from: 15, fullest: 1.11 }, steadyFrom: 10 }
  },
  {
    name: "hetero-8-8-16",
    nodes: nodes(3, (index) => ({ capacity: [index === 2 ? 16 : 8] })),
    shards: spread(3, 32, 10),
    expect: { balanced: { from: 10, fullest: 1.05 }, steadyFrom: 10, movesMax: 20 }
  },
  {
    name: "racks-satisfiable",
    nodes: nodes(6, (index) => ({ domains: [`rack ${index % 3}`] })),
    shards: [...tripled(0, 3, 1), ...tripled(1, 2, 4)],
    expect: { copiesPerDomain: 1, steadyFrom: 20 }
  },
  {
    name: "racks-unsatisfiable",
    nodes: nodes(4, (index) => ({ domains: [`rack ${index % 2}`] })),
    shards: tripled(0, 1, 2),
    expect: { copiesPerDomain: 2, steadyFrom: 20 }
  },
  {
    name: "two-dim-anticorrelated",
    dimensions: ["cpu", "bytes"],
    nodes: nodes(8),
    shards: spread(8, 20, 0).map(({ replicas }, id) => ({ replicas, load: id < 80 ? [20, 2] : [2, 20] })),
    expect: { balanced: { from: 10, fullest: 1.11 }, steadyFrom: 15 }
  },
  {
    name: "full-disk",
    dimensions: ["cpu", "bytes"],
    nodes: nodes(4, () => ({ limit: [Number.POSITIVE_INFINITY, 1000] })),
    shards: [...on("n0", 30, 1, 35), ...on("n1", 30, 1, 10), ...on("n2", 30, 1, 10), ...on("n3", 30, 1, 30)],
    expect: { limitsHold: true, steadyFrom: 15 }
  },
  {
    name: "dead-store",
    nodes: nodes(5),
    shards: spread(5, 20, 10),
    events: [{ round: 5, nodes: { n4: { condition: "dead" } } }],
    expect: { empty: { from: 7, nodes: ["n4"] }, balanced: { from: 7, fullest: 1.01 }, movesMax: 20 }
  },
  {
    name: "liveness-7",
    nodes: nodes(7),
    shards: spread(7, 20, 10),
    events: [10, 20, 30, 40].map((round, index) => ({
      round,
      nodes: { n6: { condition: index % 2 === 0 ? "suspect" : "active" } }
    })),
    expect: { movesMax: 0 }
  },
  {
    name: "add-node-300",
    nodes: nodes(3),
    shards: spread(3, 100, 10),
    events: [{ round: 5, nodes: { n3: {} } }],
    expect: { balanced: { from: 12, fullest: 1.06 }, steadyFrom: 20, movesMax: 80 }
  },
  {
    name: "asym-locality-22",
    nodes: nodes(22, (index) => ({ domains: [index < 12 ? "a" : index < 18 ? "b" : "c"] })),
    shards: times(220, (id) => ({
      replicas: [`n${id % 12}`, `n${12 + (id % 6)}`, `n${18 + (id % 4)}`],
      load: [10]
    })),
    expect: { copiesPerDomain: 1, steadyFrom: 20 }
  },
  {
    name: "low-write-quantisation",
    nodes: nodes(8),
    shards: times(12, (id) => ({ replicas: [`n${id % 8}`], load: [1] })),
    expect: { movesMax: 0 }
  },
  {
    name: "one-voter",
    nodes: nodes(1),
    shards: on("n0", 10, 10),
    expect: { movesMax: 0 }
  },
  {
    name: "stale-20s",
    nodes: nodes(5),
    shards: [...on("n0", 60, 10), ...spread(5, 10, 10)],
    lag: 2,
    expect: { balanced: { from: 10, fullest: 1.1 }, steadyFrom: 10, movesMax: 60 }
  },
  {
    name: "single-hot-forever",
    nodes: nodes(4),
    shards: [...on("n0", 1, 500), ...spread(4, 10, 10)],
    rounds: 300,
    expect: { steadyFrom: 30, stays: { 0: "n0" }, hot: "oneShard" }
  },
  {
    name: "second-hot-beside-a-giant",
    nodes: nodes(6),
    shards: [...on("n0", 1, 500), ...spread(6, 20, 5)],
    events: [{ round: 30, load: ([load = 0], shard) => [shard > 40 && shard <= 60 ? load * 4 : load] }],
    expect: { stays: { 0: "n0" }, movesMax: 45, relieved: { from: 45, node: "n2", load: 250 } }
  },
  {
    name: "leader-return",
    nodes: nodes(3),
    shards: spread(3, 20, 10),
    events: [
      { round: 5, nodes: { n0: { condition: "dead" } } },
      { round: 15, nodes: { n0: { condition: "active" } } }
    ],
    expect: { balanced: { from: 45, fullest: 1.11 }, steadyFrom: 45, movesMax: 42 }
  },
  {
    name: "pinned-manual-move",
    nodes: nodes(3),
    shards: spread(3, 10, 10),
    pins: [{ shard: 0, node: "n2" }],
    events: [{ round: 10, move: { shard: 5, to: "n1" } }],
    expect: { stays: { 0: "n2", 5: "n1" }, movesMax: 1 }
  },
  {
    name: "two-drains",
    nodes: nodes(6),
    shards: spread(6, 20, 10),
    events: [{ round: 3, nodes: { n1: { condition: "draining" }, n4: { condition: "draining" } } }],
    expect: { empty: { from: 9, nodes: ["n1", "n4"] }, balanced: { from: 9, fullest: 1.01 }, movesMax: 40 }
  },
  {
    name: "flash-crowd",
    nodes: nodes(5),
    shards: spread(5, 40, 10),
    noise: 0.03,
    events: [{ round: 20, load: ([load = 0], shard) => [shard < 20 ? load * 8 : load] }],
    rounds: 120,
    expect: { balanced: { from: 40, fullest: 1.15 }, steadyFrom: 100 }
  },
  {
    name: "noise-10pct-stationary",
    nodes: nodes(10),
    shards: [...on("n0", 40, 10), ...spread(10, 40, 10)],
    noise: 0.1,
    rounds: 1100,
    expect: { steadyFrom: 100, balanced: { from: 100, fullest: 1.2 } }
  }
]
