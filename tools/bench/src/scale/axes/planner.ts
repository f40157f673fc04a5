/** Plans for a skewed cluster with 100 shards for each node, three replicas of each shard, and three kinds of load. */
import { type ClusterSnapshot, Planner } from "@coterie/rebalancer"
import { Context, Effect, Layer } from "effect"

import { carryOut } from "../../planner/clusterState.ts"
import { skewedCluster } from "../../planner/skewedCluster.ts"
import type { Axis } from "../Axis.ts"
import { startCostMeter } from "../costMeter.ts"

const withFirstNode = (snapshot: ClusterSnapshot, condition: "dead" | "draining"): ClusterSnapshot => ({
  ...snapshot,
  nodes: snapshot.nodes.map((node, index) => (index === 0 ? { ...node, condition } : node))
})

export const planner: Axis = {
  unit: "shards",
  // A smaller plan needs no thread, whose start would count as growth. `features` has the step from 1,000 to 10,000.
  sizes: [10_000, 100_000],
  runsOn: "one plan of Planner.layer, with 100 shards for each node; the snapshots are made up",
  run: Effect.fnUntraced(function* ({ size }) {
    const nodes = Math.max(10, Math.round(size / 100))
    const readCost = startCostMeter()
    // A planner remembers earlier loads and moves, so each phase gets a new one.
    const planOnce = Effect.fnUntraced(function* (name: string, snapshot: ClusterSnapshot) {
      const service = Context.get(yield* Layer.build(Planner.layer({ maxMoves: 1_000_000 })), Planner)
      readCost()
      const { moves } = yield* service.plan(snapshot)
      const note = `${snapshot.shards.count} shards on ${nodes} nodes: ${moves.length} moves`
      return { phase: { name, ...readCost(), note }, after: carryOut(snapshot, moves) }
    }, Effect.scoped)

    const start = yield* planOnce("start", skewedCluster({ shards: size, nodes, copies: 3 }))
    const others = [
      yield* planOnce("rest", start.after),
      yield* planOnce("crash", withFirstNode(start.after, "dead")),
      yield* planOnce("stop", withFirstNode(start.after, "draining")),
      // With so few shards no balance exists, and the search spends its whole effort.
      yield* planOnce("sparse", skewedCluster({ shards: nodes, nodes, copies: 3 }))
    ]
    return [start, ...others].map(({ phase }) => phase)
  })
}
