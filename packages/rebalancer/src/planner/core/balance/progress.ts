/**
 * Each plan must improve the cluster, so that a series of plans ends. The search ensures that only for all of its moves
 * together. A plan may hold just some of them, such as one half of an exchange, which the next plan would undo.
 */
import { fullness, type Layout } from "../model/layout.ts"
import type { PlannerSettings } from "../model/settings.ts"
import type { Loads, Schedule } from "../schedule/schedule.ts"
import { uneaseAt } from "./trigger.ts"

/** What a node adds to the imbalance of the cluster. */
export type Imbalance = (loads: Loads, node: number) => number

/** Sums of loads differ by this much when only their order does. */
export const rounding = 1e-9

/**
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
    if (!hasCounts) return uneaseAt(ratio, settings)
    return ratio === 0 ? 0 : (ratio * (ratio / perCopy(node) + 1)) / 2
  }
}

/** The load above limits, in fair shares. */
export const excessOf = ({ perShare, rules }: Layout, load: Layout["load"]): number =>
  rules.limits?.reduce((sum, limit, index) => sum + Math.max(0, load[index]! - limit) * perShare[index]!, 0) ?? 0

/** Whether the moves give a copy a home that it needs, take load from above a limit, or improve the balance. */
export const isProgress = (before: Layout, { load, moves, order }: Schedule, imbalance: Imbalance): boolean => {
  if (order.some((index) => before.closing[moves.from[index]!] !== 0)) return true
  if (excessOf(before, load) < excessOf(before, before.load) - rounding) return true
  const after = { ...before, load }
  let gain = 0
  for (let node = 0; node < before.nodes; node++) gain += imbalance(before, node) - imbalance(after, node)
  return gain > rounding
}
