/** Adjusts plans to the engine's current state. The planner's last evaluation may be minutes old. */
import type { GroupPlanReport, LeaderLocality, PlanNode } from "@coterie/locality"
import { Effect } from "effect"

import type { GroupView } from "../../../runtime/engines/groups/core/groupView.ts"
import { silentVoters } from "../../../runtime/engines/groups/core/quorum.ts"

/** A name for all silent voters of a group. No node id has a space. */
const silentName = "silent voters"

/** Plans with silent voters taken as down. Leaves out groups that another replica leads by now. */
export const currentPlans = Effect.fnUntraced(function* (
  locality: Pick<LeaderLocality["Service"], "plan">,
  { assumptions, nodes }: { readonly assumptions: ReadonlyArray<string>; readonly nodes: ReadonlyArray<PlanNode> },
  groups: ReadonlyArray<GroupView>
) {
  const plans = byGroup(yield* locality.plan(assumptions, nodes))
  for (const { group, leader } of groups) {
    const planned = plans.get(group)?.before.leader
    if (leader !== undefined && planned !== undefined && leader !== planned) plans.delete(group)
  }
  const degraded = groups.filter((view) => plans.has(view.group) && silentVoters(view).length > 0)
  // Groups on the same nodes share one run of the planner.
  for (const same of Map.groupBy(degraded, (view) => JSON.stringify(silentVoters(view))).values()) {
    const known = [...nodes, { name: silentName, replicas: same.slice(0, 1).flatMap(silentVoters) }]
    const down = `${silentName} down`
    const now = byGroup(yield* locality.plan([down], known))
    const then = byGroup(yield* locality.plan([down, ...assumptions], known))
    for (const { group } of same) {
      const before = now.get(group)?.after
      const plan = then.get(group)
      if (before !== undefined && plan !== undefined) plans.set(group, { ...plan, before })
    }
  }
  return [...plans.values()]
})

const byGroup = (plans: ReadonlyArray<GroupPlanReport>) => new Map(plans.map((plan) => [plan.group, plan]))
