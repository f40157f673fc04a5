/** A plan for the slots in the shape of the API. */
import { type ClusterSnapshot, type PlannedShardMove, sayHotNode } from "@coterie/rebalancer"
import { formatSlots, howToMakeRoom } from "@coterie/rebalancer/engine/valkey"

import { explainFullPrimaries } from "../core/fullPrimaries.ts"
import type { BalanceReport } from "../../rebalancer/responses.ts"
import type { SlotPlan } from "../SlotBalance.ts"

/** The loads before and after, the moves, and what no move mends. */
export const planReport = ({
  plan,
  snapshot
}: Pick<SlotPlan, "plan" | "snapshot">): Pick<BalanceReport, "balance" | "hot" | "moves"> => ({
  balance: plan.balance.map(({ after, before, bound, dimension }) => ({
    load: dimension,
    before,
    after,
    bound
  })),
  moves: byWay(plan.moves, snapshot),
  hot: [
    ...plan.hot.map((node) => sayHotNode(Object.assign({ unit: "slot" }, node))),
    ...explainFullPrimaries(snapshot, plan, howToMakeRoom({ evicts: true }))
  ]
})

/** One entry for each pair of nodes, the most slots first. */
const byWay = (moves: ReadonlyArray<PlannedShardMove>, snapshot: ClusterSnapshot): BalanceReport["moves"] =>
  [...Map.groupBy(moves, ({ from = "nobody", to }) => JSON.stringify([from, to])).values()]
    .map((group) => ({
      from: group[0]?.from ?? "nobody",
      to: group[0]?.to ?? "",
      count: group.length,
      slots: formatSlots(group.map(({ shard }) => shard).toSorted((a, b) => a - b)),
      bytes: memoryOf(group, snapshot)
    }))
    .toSorted((a, b) => b.count - a.count)

const memoryOf = (moves: ReadonlyArray<PlannedShardMove>, { dimensions, shards }: ClusterSnapshot) => {
  const column = dimensions.indexOf("memory")
  const bytes = moves.reduce(
    (sum, { shard }) => sum + (shards.load[shard * dimensions.length + column] ?? 0),
    0
  )
  return column >= 0 && bytes > 0 ? Math.round(bytes) : undefined
}
