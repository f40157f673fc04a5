/** One plan for a skewed cluster. */
import { ok } from "node:assert"

import { type ClusterSnapshot, Planner, planShards } from "@coterie/rebalancer"
import { drawFrom } from "@coterie/tools-trials/harness/randomNumbers"
import { Context, Effect, Layer } from "effect"

import { greedyPlan } from "../../planner/greedyPlan.ts"
import { skewedCluster, withDimensions } from "../../planner/skewedCluster.ts"
import type { Comparison, Feature, Input, Sample } from "../Comparison.ts"
import { timeOften } from "../timing.ts"

interface Shape {
  readonly shardsPerNode: number
  readonly dimensions: number
}

const drawSnapshot = ({ seed, size }: Input, { dimensions, shardsPerNode }: Shape): ClusterSnapshot => {
  const { next } = drawFrom(seed)
  const { shards, ...cluster } = withDimensions(
    skewedCluster({ shards: size, nodes: size / shardsPerNode, copies: 1 }),
    dimensions
  )
  return { ...cluster, shards: { ...shards, load: shards.load.map((load) => load * (0.5 + next())) } }
}

const maxMoves = 10_000

const planWith =
  (shape: Shape, plan: (snapshot: ClusterSnapshot) => Effect.Effect<ReadonlyArray<unknown>, unknown>): Sample =>
  (input) =>
    timeOften(Effect.map(plan(drawSnapshot(input, shape)), (moves) => ok(moves.length > 0, "the plan has no moves")))

const comparison = (size: number, shape: Shape, others: Comparison["ours"] = {}): Comparison => ({
  task: `time to plan for N shards with ${shape.dimensions === 1 ? "one kind" : `${shape.dimensions} kinds`} of load`,
  size,
  ours: {
    "function: `planShards`": planWith(shape, (snapshot) =>
      Effect.sync(() => planShards(snapshot, { maxMoves }).moves)
    ),
    ...others
  },
  peer: {
    name: "greedy moves off the fullest node",
    sample: planWith(shape, (snapshot) => Effect.sync(() => greedyPlan(snapshot)))
  }
})

export const feature: Feature = Effect.gen(function* () {
  const planner = Context.get(yield* Layer.build(Planner.layer({ maxMoves })), Planner)
  const large = { shardsPerNode: 100, dimensions: 3 }
  return {
    balance: comparison(1000, large, {
      // The planner does not remember a tentative plan, so each plan does the same work.
      "Effect: `Planner`": planWith(large, (snapshot) =>
        Effect.map(planner.plan({ ...snapshot, isTentative: true }), ({ moves }) => moves)
      )
    }),
    // Up to 500 replicas, the planner also searches for a way to copy less. With so few shards on each node, `Planner`
    // would not act on one reading.
    small: comparison(300, { shardsPerNode: 30, dimensions: 3 }),
    "small-simple": comparison(300, { shardsPerNode: 30, dimensions: 1 })
  }
})
