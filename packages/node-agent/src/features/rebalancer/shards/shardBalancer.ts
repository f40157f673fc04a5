/** A user's shards, as the routes of `coterie rebalance` show them. */
import { type DecidedPlan, explainNode, explainShard, sayHotNode } from "@coterie/rebalancer"
import { hasNodeToEmpty } from "@coterie/rebalancer/internal/core/backlog"
import { Effect } from "effect"

import { NotThere } from "../../../api/problems.ts"
import { planIf } from "../balance/explainingPlanner.ts"
import type { Balancer } from "../Balancer.ts"
import { copiesOn, describeStranded } from "../core/drainedShards.ts"
import { loadsOf, movesByWay } from "../core/planMoves.ts"
import type { ShardBalance } from "./ShardBalance.ts"

export const shardBalancer = (balance: ShardBalance["Service"]): Balancer => {
  const explain = (subject: string, find: (made: DecidedPlan) => { sentences: ReadonlyArray<string> } | undefined) =>
    Effect.flatMap(balance.plan, (made) => {
      const found = find(made)
      return found === undefined
        ? Effect.fail(new NotThere({ detail: `the placement does not list ${subject}` }))
        : Effect.succeed({ subject, sentences: found.sentences })
    })
  return {
    ...balance,
    unit: "shard",
    wanted: Effect.map(balance.progress, (ofLeader) => ofLeader?.wanted),
    plan: Effect.fnUntraced(function* ({ assumptions }) {
      const { id, plan, snapshot } =
        assumptions.length === 0 ? yield* balance.plan : yield* planIf(yield* balance.read, assumptions)
      return {
        mode: (yield* balance.settings).mode,
        plan: id,
        ...outcomeOf(plan),
        drains: snapshot.nodes
          .filter(({ condition }) => condition === "draining")
          .map((node) => ({ node: node.id, slots: copiesOn(snapshot, node.id) }))
          .filter(({ slots }) => slots > 0),
        // A pause does not hold back the moves that empty a node.
        obstacle: hasNodeToEmpty(snapshot) ? undefined : yield* balance.pause,
        moves: movesByWay(plan.moves, (shards) => ({ slots: shards.join(", ") })),
        commands: []
      }
    }),
    explainShard: (shard) => explain(`shard ${shard}`, (made) => explainShard(made, shard)),
    explainNode: (node) => explain(node, (made) => explainNode(made, node))
  }
}

/** A user's own planner need not say what its plan achieves. */
const outcomeOf = (plan: DecidedPlan["plan"]) =>
  "balance" in plan
    ? {
        balance: loadsOf(plan),
        hot: [...describeStranded(plan.stranded), ...plan.hot.map((node) => sayHotNode(node))],
        stranded: plan.stranded.length
      }
    : { balance: [], hot: [] }
