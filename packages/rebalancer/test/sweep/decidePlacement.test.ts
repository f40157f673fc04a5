import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Logger, Ref } from "effect"

import {
  type ClusterSnapshot,
  DispatchFailed,
  ElectionGate,
  makeSnapshot,
  MigrationDispatcher,
  Placement,
  PlacementUnavailable,
  type PlannedMove,
  Planner,
  Rebalancer,
  type RebalancerOptionsInput,
  type SnapshotInput
} from "../../src/index.ts"
import { samples, settle, withOwnMetrics } from "../support/world.ts"

const draining = makeSnapshot({
  dimensions: ["cpu", "bytes"],
  nodes: [{ id: "a", condition: "draining" }, { id: "b" }],
  shards: Array.from({ length: 2000 }, (_, shard) => ({ replicas: [shard < 3 ? "a" : "b"], load: [1, 1] }))
})

const sweep = (
  read: Effect.Effect<ClusterSnapshot, PlacementUnavailable>,
  dispatcher: MigrationDispatcher["Service"]
) =>
  Effect.gen(function* () {
    const rebalancer = yield* Rebalancer
    const { action } = yield* rebalancer.sweepOnce
    yield* settle
    return action
  }).pipe(
    Effect.provide(
      Rebalancer.layerPlacement().pipe(
        Layer.provide([
          ElectionGate.layerAlwaysReady,
          Planner.layer(),
          Layer.succeed(Placement, { read }),
          Layer.succeed(MigrationDispatcher, dispatcher)
        ])
      )
    )
  )

describe("a sweep over a placement", () => {
  it.effect("hands all its moves to a dispatcher that takes them together, and counts what failed", () =>
    Effect.gen(function* () {
      const batches = yield* Ref.make<ReadonlyArray<ReadonlyArray<PlannedMove>>>([])
      const action = yield* sweep(Effect.succeed(draining), {
        dispatch: () => Effect.die("dispatched alone"),
        dispatchAll: (moves) =>
          Effect.as(
            Ref.update(batches, (before) => [...before, moves]),
            moves.slice(0, 1).map((move) => new DispatchFailed({ move, detail: "target is full" }))
          )
      })
      assert.deepStrictEqual(yield* Ref.get(batches), [
        [0, 1, 2].map((shard) => ({
          shard,
          source: "a",
          target: "b",
          group: shard,
          kind: "replica" as const
        }))
      ])
      assert.strictEqual(action._tag, "Dispatched")
      assert.deepStrictEqual(yield* samples("rebalancer_moves_total"), {
        "kind=replica,outcome=failed": 1,
        "kind=replica,outcome=completed": 2
      })
      assert.deepStrictEqual(yield* samples("rebalancer_pending_moves"), { "": 0 })
      assert.deepStrictEqual(yield* samples("rebalancer_plan_seconds"), { "": 1 })
      assert.deepStrictEqual(yield* samples("rebalancer_lower_bound"), { "dim=cpu": 1, "dim=bytes": 1 })
      assert.deepStrictEqual(yield* samples("rebalancer_drain_remaining"), { "": 3 })
    }).pipe(withOwnMetrics)
  )

  it.effect("reports what an operator has to see to: imbalance, shards without a home, nodes that take no part", () =>
    Effect.gen(function* () {
      const snapshot = makeSnapshot({
        dimensions: ["ops"],
        nodes: [
          { id: "a" },
          { id: "b" },
          { id: "c" },
          { id: "d", condition: "suspect" },
          { id: "e", condition: "draining" }
        ],
        shards: [
          { replicas: ["a"], load: [300] },
          { replicas: ["b"], load: [100] },
          { replicas: ["c"], load: [Number.NaN] },
          { replicas: ["e"], load: [0] }
        ]
      })
      yield* sweep(Effect.succeed({ ...snapshot, tenants: [{ shards: [3], requires: ["gpu"] }] }), {
        dispatch: () => Effect.void
      })
      assert.deepStrictEqual(yield* samples("rebalancer_max_over_fair"), { "dim=ops": 1.5 })
      assert.deepStrictEqual(yield* samples("rebalancer_gap"), { "dim=ops": 0 })
      assert.deepStrictEqual(yield* samples("rebalancer_drain_remaining"), { "": 1 })
      assert.deepStrictEqual(yield* samples("rebalancer_stranded_shards"), { "": 1 })
      assert.deepStrictEqual(yield* samples("rebalancer_frozen_nodes"), {
        "reason=joining": 0,
        "reason=suspect": 1,
        "reason=unreadable": 1
      })
    }).pipe(withOwnMetrics)
  )

  it.effect("moves nothing while nobody can say who owns what", () =>
    Effect.gen(function* () {
      const action = yield* sweep(Effect.fail(new PlacementUnavailable({ detail: "cluster is down" })), {
        dispatch: () => Effect.die("dispatched")
      })
      assert.deepStrictEqual(action, {
        _tag: "Skipped",
        reason: { _tag: "metricsUnavailable", detail: "cluster is down" }
      })
    })
  )
})

/** One sweep over 60 shards of node a, which take 96 % of a cpu together. Returns what it did and what it warned of. */
const limited = Effect.fnUntraced(function* (
  options: RebalancerOptionsInput,
  {
    a = {},
    others = {},
    dimension = "cpu",
    isCpuRelative = false
  }: {
    a?: Partial<SnapshotInput["nodes"][number]>
    others?: { cpu?: number }
    dimension?: string
    isCpuRelative?: boolean
  } = {}
) {
  const snapshot = makeSnapshot({
    dimensions: [dimension],
    nodes: [
      { id: "a", ...a },
      { id: "b", ...others },
      { id: "c", ...others }
    ],
    shards: Array.from({ length: 60 }, () => ({ replicas: ["a"], load: [0.016] }))
  })
  const warnings: Array<unknown> = []
  const logger = Logger.make(({ logLevel, message }) => logLevel === "Warn" && warnings.push(message))
  const { action } = yield* Rebalancer.use(({ sweepOnce }) => sweepOnce).pipe(
    Effect.provide(Rebalancer.layerPlacement(options)),
    Effect.provide([
      ElectionGate.layerAlwaysReady,
      Planner.layer({ maxMoves: 100 }),
      Layer.succeed(Placement, { read: Effect.succeed(snapshot), isCpuRelative }),
      Layer.succeed(MigrationDispatcher, { dispatch: () => Effect.void }),
      Logger.layer([logger])
    ])
  )
  return {
    did: action._tag === "Dispatched" ? action.moves.length : action.reason._tag,
    said: warnings.join()
  }
})

describe("the options of a sweep over a placement", () => {
  for (const [name, options, world, did, said] of [
    ["relieve a node whose shards use all its CPU when they are left out", {}, {}, 39, /^$/],
    [
      "wait for a node whose own CPU is above 80 % when they are left out",
      {},
      { a: { cpu: 0.81 } },
      "backpressure",
      /^$/
    ],
    ["limit the moves of a sweep", { maxMovesTotal: 3 }, {}, 3, /^$/],
    ["limit the moves of a shard", { maxMovesPerGroup: 0 }, {}, "nothingToMove", /^$/],
    ["hold the moves back while a node is busy", { backpressureCpu: 0.8 }, {}, "backpressure", /^$/],
    [
      "count a node's cpu against its capacity",
      { backpressureCpu: 0.8, maxMovesTotal: 3 },
      { a: { capacity: [2] } },
      3,
      /^$/
    ],
    ...(
      [
        [
          "hold the moves back while an empty node is busy",
          { a: { capacity: [2] }, others: { cpu: 0.95 } },
          "backpressure",
          /^$/
        ],
        [
          "need no dimension cpu if nodes report theirs",
          { dimension: "ops", a: { cpu: 0.9 }, others: { cpu: 0 } },
          "backpressure",
          /^$/
        ],
        ["prefer a node's own cpu to that of its shards", { a: { cpu: 0.3 } }, 39, /^$/],
        ["judge a node by its shards if its own cpu is unreadable", { a: { cpu: Number.NaN } }, "backpressure", /^$/],
        [
          "name a node that reports no cpu, and still judge the others",
          { isCpuRelative: true, a: { cpu: 0.9 } },
          "backpressure",
          /to node b/
        ]
      ] as const
    ).map(([title, nodes, outcome, warning]) => [title, { backpressureCpu: 0.8 }, nodes, outcome, warning] as const),
    ["let a busy node be drained", { backpressureCpu: 0.8 }, { a: { condition: "draining" } }, 60, /^$/],
    [
      "are named when there is no cpu to judge by",
      { backpressureCpu: 0.8 },
      { dimension: "ops" },
      39,
      /backpressureCpu/
    ],
    [
      "are named when the cpu is only a weight",
      { backpressureCpu: 0.8 },
      { isCpuRelative: true },
      39,
      /backpressureCpu/
    ]
  ] as const)
    it.effect(name, () =>
      Effect.map(limited(options, world), (outcome) => {
        assert.strictEqual(outcome.did, did)
        assert.match(outcome.said, said)
      })
    )
})
