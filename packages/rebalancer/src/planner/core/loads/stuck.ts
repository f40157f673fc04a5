/**
 * A search that found no better balance is not repeated until the cluster changes. Otherwise noise would sooner or
 * later suggest a move.
 */
import type { ClusterSnapshot } from "../model/snapshot.ts"

/** The cluster in which a search was in vain. */
export interface Stuck {
  /** The nodes, backoff, pins, resting shards and tenants. */
  readonly constraints: string
  /** By node. They are compared with a tolerance, because a limit may come from a reading. */
  readonly limits: ReadonlyArray<ReadonlyArray<number>>
  /** What all nodes together carried beyond their goal, in fair shares. */
  readonly deviation: number
}

/**
 * The search is repeated once nodes carry this part of a fair share more beyond their goal, or a limit has risen by
 * this part.
 */
const tolerance = 0.03

export const stuckIn = (
  { backoff, nodes, pins = [], resting = [], tenants = [] }: ClusterSnapshot,
  deviation: number
): Stuck => ({
  constraints: JSON.stringify([
    nodes.map(({ attributes, capacity, condition, domains, id }) => [id, condition, attributes, capacity, domains]),
    backoff,
    pins,
    resting,
    tenants.map(({ shards, ...needs }) => [needs, shards.length])
  ]),
  limits: nodes.map(({ limit = [] }) => [...limit]),
  deviation
})

/** Whether everything that may have stood in the way is still there. */
export const hasSameObstacles = (before: Stuck, now: Stuck): boolean =>
  before.constraints === now.constraints &&
  before.limits.every((limits, node) =>
    limits.every((limit, d) => (now.limits[node]![d] ?? Infinity) <= limit * (1 + tolerance))
  )

export const isMuchWorse = (before: Stuck, now: Stuck): boolean => now.deviation >= before.deviation + tolerance
