import { type Bounds, lowerBounds } from "./bounds.ts"
import { fillEmpty } from "./fill.ts"
import { gatherRuns, mendedByRuns } from "./gatherRuns.ts"
import { spreadGiants } from "./giants.ts"
/**
 * The planner. It repairs first and then balances, in phases, and each phase leaves a usable placement.
 *
 * Its goals, in order: violate no constraint, keep every node within its limits, minimize the load of the fullest node, and make few moves.
 * It rates a node by its fullest kind of load, and never adds different kinds together.
 */
import { growByRuns } from "./growByRuns.ts"
import { isEmptying } from "./isEmptying.ts"
import { firstStanding, type Layout, makeLayout, restore, standingOf } from "./layout.ts"
import { handOverLeads } from "./leads.ts"
import type { ExplainedPlan } from "./plan.ts"
import { prune } from "./prune.ts"
import { relieve } from "./relieve.ts"
import { type Mended, repair } from "./repair.ts"
import type { Search } from "./search.ts"
import { defaultSettings, type PlannerSettings } from "./settings.ts"
import { shed } from "./shed.ts"
import type { ClusterSnapshot } from "./snapshot.ts"
import { isOutOfBalance, unease } from "./trigger.ts"
import { writePlan, writeRest } from "./writePlan.ts"

/** Plans from a valid snapshot. Equal snapshots and settings give equal plans on every machine. */
export const planShards = (
  snapshot: ClusterSnapshot,
  changes: Partial<PlannerSettings> = {}
): ExplainedPlan => {
  const layout = makeLayout(snapshot)
  return planLayout({ snapshot, layout, bounds: lowerBounds(layout) }, { ...defaultSettings, ...changes })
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
}

/** Plans from a working copy, and leaves it as it was. */
export const planLayout = (
  { bounds, doubt, isMended = false, isStuck = false, layout, snapshot }: Prepared,
  settings: PlannerSettings
): ExplainedPlan => {
  const { crowding } = bounds
  const isHot = (): boolean => isOutOfBalance(layout, { crowding }, settings)
  const isHotBeyondDoubt = (): boolean =>
    doubt === undefined ? isHot() : isOutOfBalance(layout, { crowding, doubt }, settings)
  const findings = { snapshot, layout, bounds, settings }
  if (isMended && !isHotBeyondDoubt()) {
    return writeRest({ ...findings, initialLoad: layout.load, isUncertain: isHot() })
  }
  const initial = firstStanding(layout)
  const search: Search = {
    layout,
    goal: 1 + settings.settle,
    effort: settings.effort,
    seed: settings.seed,
    roomy: new Int32Array()
  }
  const isHotEnough = (): boolean => !isStuck && isHotBeyondDoubt()
  const { hasRuns, mended, wasHot } =
    snapshot.prefersRuns === true
      ? searchRuns(search, settings, isHotEnough)
      : searchSingles(search, settings, isHotEnough)
  const isUncertain = !isStuck && !wasHot && isHot()
  const plan = writePlan({ ...findings, initialLoad: initial.load, isUncertain, mended, hasRuns })
  restore(layout, initial)
  return plan
}

/** What a search did. `wasHot`: whether the cluster was out of balance beyond doubt once it was fixed. */
interface Outcome {
  readonly mended: Mended
  readonly wasHot: boolean
  readonly hasRuns: boolean
}

const searchSingles = (search: Search, settings: PlannerSettings, isHot: () => boolean): Outcome => {
  const mended = repair(search)
  const wasHot = isHot()
  if (wasHot) balance(search, settings)
  return { mended, wasHot, hasRuns: false }
}

/** New nodes are filled first. Balance goes on from there only if a node is still hot. */
const searchRuns = (search: Search, settings: PlannerSettings, isHot: () => boolean): Outcome => {
  const { layout } = search
  const hasGrown = isHot() && growByRuns(layout, settings)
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

/** A balance that removes less than this part of the unfairness is not worth its moves. */
const improvementMin = 0.02

const balance = (search: Search, settings: PlannerSettings): void => {
  const { layout } = search
  const before = standingOf(layout)
  const uneaseBefore = unease(layout, settings)
  spreadGiants(search)
  handOverLeads(search)
  shed(search)
  relieve(search)
  fillEmpty(search, 1 - 2 * settings.start, 1 - settings.start)
  prune(search, 1 - settings.start)
  if (unease(layout, settings) > uneaseBefore * (1 - improvementMin)) restore(layout, before)
}
