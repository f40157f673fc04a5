/** Decides whether balancing is worth starting. A small imbalance costs less than moving data. */
import { copiesAt, firstLoadOf, fullness, type Layout, loadsOf } from "../model/layout.ts"
import type { PlannerSettings } from "../model/settings.ts"

/** A node at the threshold itself is not above it, whatever the last bit of a division says. */
const rounding = 1e-9

/** A node that carries next to nothing is too empty, however noisy the readings are. */
const doubtMax = 0.75

/** What is known about how far a plan may rest on the loads. */
export interface Evidence {
  /** D: what no placement can avoid, as a part of a fair share. */
  readonly crowding: Float64Array
  /** N x D: the part by which a node's load may be wrong; left out where loads are taken as they are. */
  readonly doubt?: Float64Array
}

/** Whether an open node beyond doubt carries far more than its part, or far less. */
export const isOutOfBalance = (
  layout: Layout,
  evidence: Evidence,
  { start }: Pick<PlannerSettings, "start">
): boolean => {
  for (let node = 0; node < layout.nodes; node++) {
    if (layout.open[node] === 0) continue
    // A reading may be too low by this part of the true load.
    const doubt = Math.min(doubtMax, largestDoubt(layout, node, evidence))
    const isTooEmpty = fullness(layout, node) < (1 - 2 * start) * (1 - doubt)
    if (isTooEmpty || isTooFull(layout, node, evidence, start)) return true
  }
  return false
}

const largestDoubt = ({ dimensions }: Layout, node: number, { doubt }: Evidence): number =>
  doubt === undefined ? 0 : Math.max(...doubt.subarray(node * dimensions, (node + 1) * dimensions))

const isTooFull = (layout: Layout, node: number, { crowding, doubt }: Evidence, start: number): boolean => {
  const { dimensions, load, perShare } = layout
  for (let d = 0; d < dimensions; d++) {
    const index = node * dimensions + d
    const ratio = load[index]! * perShare[index]! * (1 - (doubt?.[index] ?? 0))
    const allowed = Math.max(1, crowding[d]!) * (1 + start) + rounding
    // One shard may fill even the largest node alone. Only what comes on top of it can leave.
    if (ratio > allowed && ratio > largestRatio(layout, node, d) * (1 + start) + rounding) return true
  }
  return false
}

const largestRatio = (layout: Layout, node: number, d: number): number => {
  let largest = 0
  for (const row of copiesAt(layout, node)) {
    const load = loadsOf(layout, row)[firstLoadOf(layout, row) + d]!
    if (load > largest) largest = load
  }
  return largest * layout.leastPerShare[d]!
}

/** By node, the largest first: what it carries beyond the goal, or lacks below the floor, in fair shares. */
export const deviations = (layout: Layout, { settle, start }: PlannerSettings): ReadonlyArray<number> =>
  Array.from(layout.open, (isOpen, node) => {
    const ratio = fullness(layout, node)
    return isOpen === 1 ? Math.max(0, ratio - 1 - settle) + Math.max(0, 1 - 2 * start - ratio) : 0
  }).toSorted((a, b) => b - a)

/** How far the cluster is from where balancing ends. */
export const totalDeviation = (layout: Layout, settings: PlannerSettings): number =>
  deviations(layout, settings).reduce((sum, deviation) => sum + deviation, 0)
