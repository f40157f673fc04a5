/**
 * This planner is incremental. It keeps its sums and indexes between plans, so the cost of a plan depends on what has
 * changed. It needs one check per node to prove that nothing has to move.
 */
import { lowerBounds } from "./model/bounds.ts"
import { changeLoad, makeLayout, scaleFairShares } from "./model/layout.ts"
import type { ExplainedPlan } from "./model/plan.ts"
import { type PlannerSettings, withDefaults } from "./model/settings.ts"
import type { ClusterSnapshot } from "./model/snapshot.ts"
import { sayUnmet } from "./model/unmet.ts"
import { planLayout } from "./planShards.ts"

/** New loads of one shard, by dimension. */
export interface LoadChange {
  readonly shard: number
  readonly load: ReadonlyArray<number>
}

/** Plans repeatedly from one snapshot whose loads change. */
export interface WarmPlanner {
  /** Takes new loads in: finite numbers of at least 0. */
  readonly update: (changes: ReadonlyArray<LoadChange>) => void
  /** Plans from the snapshot as it is now. */
  readonly plan: () => ExplainedPlan
}

/**
 * Makes a `WarmPlanner`, which indexes the snapshot once. Anything but loads that changes, such as a node or an owner,
 * needs a new one.
 */
export const makeWarmPlanner = (snapshot: ClusterSnapshot, changes: Partial<PlannerSettings> = {}): WarmPlanner => {
  const settings = withDefaults(changes)
  const current = { ...snapshot, shards: { ...snapshot.shards, load: snapshot.shards.load.slice() } }
  const layout = makeLayout(current)
  let bounds = lowerBounds(layout)
  let isMended = false
  return {
    update: (loads) => {
      const largest = bounds.largest.slice()
      let hasShrunk = false
      for (const { load, shard } of loads) {
        for (let d = 0; d < layout.dimensions; d++) {
          const before = layout.lead[shard * layout.dimensions + d]!
          if (load[d]! >= largest[d]!) largest[d] = load[d]!
          else if (before === largest[d]) hasShrunk = true
        }
        changeLoad(layout, shard, load)
      }
      scaleFairShares(layout)
      bounds = hasShrunk ? lowerBounds(layout) : lowerBounds(layout, largest)
    },
    plan: () => {
      const plan = planLayout({ snapshot: current, layout, bounds, isMended }, settings)
      isMended =
        plan.stranded.length + (plan.drops?.length ?? 0) === 0 &&
        plan.moves.every(({ cause }) => cause === "balance") &&
        (isMended || sayUnmet(layout, current, []) === undefined)
      return plan
    }
  }
}
