/** A plan for the slots in the shape of the API. */
import { type ClusterSnapshot, sayHotNode } from "@coterie/rebalancer"
import { formatSlots, howToMakeRoom } from "@coterie/rebalancer/engine/valkey"

import { movesByWay } from "../../rebalancer/core/movesByWay.ts"
import type { BalanceReport } from "../../rebalancer/responses.ts"
import { explainFullPrimaries } from "../core/fullPrimaries.ts"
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
  moves: movesByWay(plan.moves).map(({ from, shards, to }) => ({
    from,
    to,
    count: shards.length,
    slots: formatSlots(shards),
    bytes: memoryOf(shards, snapshot)
  })),
  hot: [
    ...plan.hot.map((node) => sayHotNode(Object.assign({ unit: "slot" }, node))),
    ...explainFullPrimaries(snapshot, plan, howToMakeRoom({ evicts: true }))
  ]
})

const memoryOf = (slots: ReadonlyArray<number>, { dimensions, shards }: ClusterSnapshot) => {
  const column = dimensions.indexOf("memory")
  const bytes = slots.reduce((sum, slot) => sum + (shards.load[slot * dimensions.length + column] ?? 0), 0)
  return column >= 0 && bytes > 0 ? Math.round(bytes) : undefined
}
