/** A plan for the slots in the shape of the API. */
import { type ClusterSnapshot, type ExplainedPlan, sayHotNode } from "@coterie/rebalancer"

import { formatSlots, howToMakeRoom } from "../../../engines/valkey/driver/valkey.ts"
import { loadsOf, movesByWay } from "../../rebalancer/core/planMoves.ts"
import type { BalanceReport } from "../../rebalancer/responses.ts"
import { explainFullPrimaries } from "../core/fullPrimaries.ts"

/** The loads before and after, the moves, and what no move fixes. */
export const planReport = ({
  plan,
  snapshot
}: {
  readonly plan: ExplainedPlan
  readonly snapshot: ClusterSnapshot
}): Pick<BalanceReport, "balance" | "hot" | "moves"> => ({
  balance: loadsOf(plan),
  moves: movesByWay(plan.moves, (slots) => ({ slots: formatSlots(slots), bytes: memoryOf(slots, snapshot) })),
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
