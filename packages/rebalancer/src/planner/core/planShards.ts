/**
 * The planner's phases. Each works on one copy of the placement (`model/layout.ts`), and leaves it usable, so the
 * search can stop when its effort runs out.
 *
 * The goals are, in this order: violate no constraint, keep every node within its limits, minimize the load of the
 * fullest node, and copy little. A node is rated by its fullest kind of load; different kinds are never added up.
 *
 * 1. Drop surplus copies (`repair/dropSurplus.ts`). Moves in progress count as done.
 * 2. Repair (`repair/repair.ts`): empty dead and draining nodes, add missing copies, and obey pins, tenants, failure
 *    domains and limits.
 * 3. Balance, if a node is still out of balance beyond doubt (`balance/trigger.ts`). Equal copies are simply counted
 *    (`balance/evenCounts.ts`). In a small cluster, look for a better balance if a node stays hot, and then for a way
 *    to copy less (`balance/moveLess.ts`).
 * 4. Redirect the repairs that would queue at one node (`repair/spreadRepairs.ts`).
 * 5. Turn the difference from the start into moves and waves (`schedule/`), and cut them to the allowed number.
 *
 * The directories are `model`, `loads`, `repair`, `balance`, `runs`, `schedule`, `explain` and `leaders`. Each imports
 * only those before it.
 *
 * The order of the phases matters. Suppose that n1 is draining, n2 is hot and n3 is empty. Balancing first would move
 * n2's shards to n3, and the drain would then overfill n3 or need the same shards to move again. Only the last phase
 * makes moves, so a copy that the search takes from n1 to n2 and on to n3 moves once.
 *
 * Every plan must be an improvement by itself. If the cut leaves half of an exchange, the next plan would undo it, and
 * the two would alternate forever. So `schedule/draft.ts` checks what is left after the cut, and otherwise falls back
 * to moves that each help, or to a sequence that fits into one plan (`repair/repack.ts`).
 */
import { balance } from "./balance/balance.ts"
import { evenCounts, isCounted, mixTargets } from "./balance/evenCounts.ts"
import { isCoarse } from "./balance/moveLess.ts"
import { imbalanceIn, rounding } from "./balance/progress.ts"
import { isOutOfBalance } from "./balance/trigger.ts"
import { describePlan, describeRest } from "./explain/describePlan.ts"
import { type Bounds, lowerBounds } from "./model/bounds.ts"
import { firstStanding, isEmptying, type Layout, makeLayout, restore, standingOf } from "./model/layout.ts"
import { indexPenalty, type PenaltyOf } from "./model/penalty.ts"
import type { ExplainedPlan } from "./model/plan.ts"
import { type Search, startSearch } from "./model/search.ts"
import { type PlannerSettings, withDefaults } from "./model/settings.ts"
import { show } from "./model/shapes.ts"
import type { ClusterSnapshot } from "./model/snapshot.ts"
import { amountUnmet, findOverLimit } from "./model/unmet.ts"
import { findUnsettled } from "./model/unsettled.ts"
import { dropSurplus } from "./repair/dropSurplus.ts"
import { withGatherings } from "./repair/gatherTenants.ts"
import { mayRepack, rehome, repair, repairTogether } from "./repair/repair.ts"
import { spreadRepairs } from "./repair/spreadRepairs.ts"
import { gatherRuns, mendedByRuns } from "./runs/gatherRuns.ts"
import { growByRuns, newNodes } from "./runs/growByRuns.ts"
import { draftPlan, economize, type SearchOutcome } from "./schedule/draft.ts"

/** The settings of `planShards`. */
export interface PlanShardsSettings extends Partial<PlannerSettings> {
  /** Rules moves out, or ranks them, for reasons that the snapshot does not show. Default: no move has a penalty. */
  readonly penaltyOf?: PenaltyOf | undefined
}

/** Plans from a valid snapshot. Equal snapshots and settings give equal plans on every machine. */
export const planShards = (snapshot: ClusterSnapshot, changes?: PlanShardsSettings): ExplainedPlan => {
  const settings = withDefaults(changes, ["penaltyOf"])
  const penaltyOf = changes?.penaltyOf ?? undefined
  if (penaltyOf !== undefined && typeof penaltyOf !== "function")
    throw new RangeError(`the planner's setting penaltyOf is ${show(penaltyOf)}: it must be a function of a move`)
  const layout = makeLayout(snapshot, penaltyOf && indexPenalty(snapshot, penaltyOf))
  return planLayout({ snapshot, layout, bounds: lowerBounds(layout) }, settings)
}

/** What a plan is made from, indexed. */
export interface Prepared {
  readonly snapshot: ClusterSnapshot
  readonly layout: Layout
  readonly bounds: Bounds
  /** The part by which each node's load may be wrong; left out where loads are taken as they are. */
  readonly doubt?: Float64Array
  /** Whether it is known that no copy has to move for any other reason than balance. */
  readonly isMended?: boolean
  /** Whether a search for a better balance was in vain before, and would be again. */
  readonly isStuck?: boolean
  /** Called if the search used all of its `effort`, so that more of it might give a better plan. */
  readonly onExhausted?: (() => void) | undefined
}

/** Plans from a working copy, and leaves it as it was. */
export const planLayout = (prepared: Prepared, settings: PlannerSettings): ExplainedPlan => {
  const { bounds, doubt, isMended, isStuck = false, snapshot } = prepared
  const { crowding } = bounds
  const mayBalance = prepared.layout.rules.onlyEmpties !== true
  const hasCounts = mayBalance && isCounted(prepared.layout)
  const isHot = (layout: Layout): boolean => isOutOfBalance(layout, { crowding }, settings)
  const isCertainlyHot = (layout: Layout): boolean =>
    doubt === undefined ? isHot(layout) : isOutOfBalance(layout, { crowding, doubt }, settings)
  const findings = { snapshot, layout: prepared.layout, bounds, settings, hasCounts }
  const isAtRest = (layout: Layout): boolean => !hasCounts && findOverLimit(layout) < 0 && !isCertainlyHot(layout)
  if (isMended === true && isAtRest(prepared.layout)) {
    return describeRest({
      ...findings,
      initialLoad: prepared.layout.load,
      isUncertain: isHot(prepared.layout)
    })
  }
  const initial = firstStanding(prepared.layout)
  const { drops, layout: trimmed } = dropSurplus(snapshot, prepared.layout)
  const layout = withGatherings(trimmed)
  const before = { ...layout, ...firstStanding(layout) }
  const search = startSearch(layout, settings)
  const outcome = searchFor(snapshot, hasCounts)(
    search,
    settings,
    () => mayBalance && !isStuck && isCertainlyHot(layout)
  )
  const isUncertain = !isStuck && !outcome.wasHot && isHot(layout)
  const task = { snapshot, layout, before, settings, unsettled: findUnsettled(snapshot, before, drops) }
  const mayRedraft = !hasCounts && outcome.wasHot
  const mayRearrange = mayRedraft && snapshot.prefersRuns !== true
  const fullestMin = mayRearrange ? Math.max(...bounds.fullest) : Infinity
  // A drain or an addition must copy its own shards. A limit, a tenant or a domain may be fixed with other ones.
  const hasChoice = outcome.wasHot || outcome.mended.size > 0
  const mayEconomize = hasChoice && !hasCounts && snapshot.prefersRuns !== true && isCoarse(layout)
  const mended = mayEconomize ? economize(task, search, outcome, fullestMin) : outcome.mended
  if (outcome.hasRuns !== true && outcome.sequence === undefined) spreadRepairs(task)
  const decided = draftPlan(
    {
      ...task,
      imbalance: imbalanceIn(layout, settings, hasCounts),
      balanceSingly: (again) => (hasCounts ? evenCounts(again) : mayRedraft && balance(again, settings, true)),
      fullestMin,
      search
    },
    { ...outcome, mended }
  )
  if (search.effort <= 0) prepared.onExhausted?.()
  const found = { ...findings, layout, initialLoad: initial.load, isUncertain }
  const isEmpty = decided.scheduled.order.length + (drops?.length ?? 0) === 0
  const plan = isEmpty ? describeRest({ ...found, layout: before }, decided) : describePlan(found, decided, drops)
  restore(layout, initial)
  return plan
}

/** What a search did. `wasHot`: whether the cluster was out of balance beyond doubt once it was fixed. */
interface Outcome extends SearchOutcome {
  readonly wasHot: boolean
}

const searchFor = ({ prefersRuns }: ClusterSnapshot, hasCounts: boolean): typeof searchSingles => {
  if (hasCounts) return searchCounts
  return prefersRuns === true ? searchRuns : searchSingles
}

const searchCounts = (search: Search): Outcome => {
  const mended = repair(search)
  evenCounts(search)
  mixTargets(search)
  return { mended, wasHot: true }
}

/** If the repairs run out of room in a small cluster, it is searched again for all of them together. */
const searchSingles = (search: Search, settings: PlannerSettings, isHot: () => boolean): Outcome => {
  const { layout } = search
  const initial = mayRepack(layout) ? standingOf(layout) : undefined
  const mended = repair(search)
  const unmet = initial ? amountUnmet(layout) : 0
  if (initial && unmet > 0) {
    const found = standingOf(layout)
    restore(layout, initial)
    const { mended: together, sequence } = repairTogether(search)
    const all = new Map([...together, ...repair(search)])
    // Balancing waits for a later plan. It would redirect these moves, and their order would no longer be possible.
    if (sequence.length > 0 && amountUnmet(layout) < unmet - rounding) return { mended: all, sequence, wasHot: isHot() }
    restore(layout, found)
  }
  const wasHot = isHot()
  if (wasHot) balance(search, settings)
  return { mended, wasHot }
}

/** New nodes are filled first. Balance goes on from there only if a node is still hot. */
const searchRuns = (search: Search, settings: PlannerSettings, isHot: () => boolean): Outcome => {
  const { layout } = search
  const mayGrow = isHot() && newNodes(layout, settings).length > 0
  // The runs would take the room of the shards without an owner.
  if (mayGrow) rehome(search)
  const hasGrown = mayGrow && growByRuns(layout, settings)
  const initial = standingOf(layout)
  // A drain's moves come first, and alone in a pause. So its runs must fit without the room that other moves would make: those wait for the next plan.
  const mended = repair(search, true)
  const wasHot = isHot()
  const isBalancing = wasHot && !isEmptying(layout)
  if (isBalancing) balance(search, settings)
  const isGathered = gatherRuns(search, { initial, isBalancing, settings })
  return {
    mended: isGathered ? mendedByRuns(layout, mended) : mended,
    wasHot,
    hasRuns: hasGrown || isGathered
  }
}
