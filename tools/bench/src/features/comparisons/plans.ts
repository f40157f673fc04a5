/** One plan for a skewed cluster with 100 shards for each node, and three kinds of load. */
import { ok } from "node:assert"

import { type ClusterSnapshot, Planner, planShards } from "@coterie/rebalancer"
import { drawFrom } from "@coterie/tools-trials/harness/randomNumbers"
import { Context, Effect, Layer } from "effect"

import { byScore } from "../../planner/byScore.ts"
import { skewedCluster } from "../../planner/skewedCluster.ts"
import type { Feature, Input, Sample } from "../Comparison.ts"
import { timeOften } from "../timing.ts"

const drawSnapshot = ({ seed, size }: Input): ClusterSnapshot => {
  const { next } = drawFrom(seed)
  const { shards, ...cluster } = skewedCluster({ shards: size, nodes: size / 100, copies: 1 })
  return { ...cluster, shards: { ...shards, load: shards.load.map((load) => load * (0.5 + next())) } }
}

const maxMoves = 10_000

const planWith =
  (plan: (snapshot: ClusterSnapshot) => Effect.Effect<ReadonlyArray<unknown>, unknown>): Sample =>
  (input) =>
    timeOften(Effect.map(plan(drawSnapshot(input)), (moves) => ok(moves.length > 0, "the plan has no moves")))

export const feature: Feature = Effect.gen(function* () {
  const planner = Context.get(yield* Layer.build(Planner.layer({ maxMoves })), Planner)
  return {
    balance: {
      task: "time to plan for N shards",
      size: 1000,
      ours: {
        "function: `planShards`": planWith((snapshot) => Effect.sync(() => planShards(snapshot, { maxMoves }).moves)),
        // The planner does not remember a tentative plan, so each plan does the same work.
        "Effect: `Planner`": planWith((snapshot) =>
          Effect.map(planner.plan({ ...snapshot, isTentative: true }), ({ moves }) => moves)
        )
      },
      peer: {
        name: "one pass of a rule with one score for each node",
        sample: planWith((snapshot) => Effect.sync(() => byScore(snapshot, maxMoves)))
      }
    }
  }
})
