/** Read-only queries: why a leader is where it is, and where it would be under assumptions. */
import type { GroupStatus } from "@coterie/election"
import { Effect } from "effect"

import { groupOf, type PlacementState } from "./core/placementState.ts"
import { type Assumption, parseAssumption, type PlanNode } from "./core/policy/assumptions.ts"
import { accountOf } from "./core/policy/groupAccount.ts"
import { planGroup } from "./core/policy/groupPlan.ts"
import { policies, policyLimits } from "./core/policy/policies.ts"
import { asOfNow } from "./core/transfer/currentDecision.ts"
import { explainGroup } from "./explainGroup.ts"
import type { GroupExplanation } from "./GroupExplanation.ts"
import { AssumptionInvalid, type GroupPlanReport } from "./LocalityPlan.ts"
import type { PlacementDecision } from "./PlacementDecision.ts"

/** Explains the newest decision about a group, as far as it still holds now. */
export const explain = (
  state: PlacementState,
  made: PlacementDecision,
  { nowMillis, status }: { readonly nowMillis: number; readonly status: GroupStatus | undefined }
): GroupExplanation => {
  const { decided, guards, reading, view } = groupOf(state, made.group)
  const decision = status === undefined ? made : asOfNow(made, status)
  const { weigh } = policies[state.limits.policy]
  const isOfThisView = decision.action === made.action && view !== undefined && reading !== undefined
  return explainGroup({
    decision,
    policy: state.limits.policy,
    account:
      isOfThisView && weigh !== undefined
        ? accountOf(weigh, guards, { ...view, nowMillis }, policyLimits(state.limits, reading.abilities))
        : undefined,
    decidedAgoMillis: decision.action === made.action ? nowMillis - (decided?.atMillis ?? nowMillis) : 0,
    rho: state.limits.rho
  })
}

/** After this many groups, a plan lets the rest of the process run. */
const plansPerYield = 100

/** Plans all groups that are led here, sorted by name. Under `nearestPeer`, which measures too little, there are none. */
export const plan = Effect.fnUntraced(function* (
  { groups, limits }: PlacementState,
  texts: ReadonlyArray<string>,
  nodes: ReadonlyArray<PlanNode>
) {
  const voters = new Set(
    [...groups.values()].flatMap(({ reading }) => reading?.status.voters ?? []).map(({ id }) => id)
  )
  const named = new Set(nodes.flatMap(({ name, replicas = [] }) => [name, ...replicas]))
  const known = [...nodes, ...[...voters].filter((id) => !named.has(id)).map((name) => ({ name }))]
  const assumptions: Array<Assumption> = []
  for (const text of texts) {
    const assumption = parseAssumption(text, known)
    if (assumption._tag === "Unreadable") {
      const { at, expected, part } = assumption
      return yield* new AssumptionInvalid({ text, part, at, expected })
    }
    assumptions.push(assumption)
  }
  const { decide, weigh } = policies[limits.policy]
  const plans: Array<GroupPlanReport> = []
  for (const [group, { reading, view }] of groups) {
    if (view === undefined || reading === undefined || weigh === undefined) continue
    const policy = { decide, weigh, limits: policyLimits(limits, reading.abilities) }
    plans.push({ group, ...planGroup(view, assumptions, policy) })
    if (plans.length % plansPerYield === 0) yield* Effect.yieldNow
  }
  return plans.toSorted((a, b) => (a.group < b.group ? -1 : 1))
})
