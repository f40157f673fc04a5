/**
 * Each plan must improve the cluster, so that a series of plans ends. The search ensures that only for all of its moves
 * together. A plan may hold just some of them, such as one half of an exchange, which the next plan would undo.
 */
import { fullness, type Layout, type Loads } from "../model/layout.ts"
import { eighthPower } from "../model/search.ts"
import type { PlannerSettings } from "../model/settings.ts"

/** What a node adds to the imbalance of the cluster. */
export type Imbalance = (loads: Loads, node: number) => number

/** Sums of loads differ by this much when only their order does. */
export const rounding = 1e-9

/** What a node adds to the imbalance by being this full. */
export const overloadAt = (ratio: number, goal: number): number => eighthPower(Math.max(1, ratio / goal))

/**
 * The measure is steep above the goal, so the fullest nodes decide. If a tenant may use only n1, n2 and n3, which carry
 * 325, 325 and 100 %, then 250 % each is progress, although as much load stays above the goal.
 *
 * With equal copies, it is the sum of the fullness that each copy brought its node to: the sum that `evenCounts`
 * lowers.
 */
export const imbalanceIn = (layout: Layout, settings: PlannerSettings, hasCounts: boolean): Imbalance => {
  const { dimensions, lead, open, perShare } = layout
  const perCopy = (node: number): number =>
    Math.max(...lead.subarray(0, dimensions).map((load, d) => load * perShare[node * dimensions + d]!))
  return (loads, node) => {
    if (open[node] !== 1) return 0
    const ratio = fullness(loads, node)
    if (!hasCounts) return overloadAt(ratio, 1 + settings.settle) + Math.max(0, 1 - 2 * settings.start - ratio) ** 2
    return ratio === 0 ? 0 : (ratio * (ratio / perCopy(node) + 1)) / 2
  }
}
