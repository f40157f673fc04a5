/**
 * The gate: where a read goes. Pure, but outside `core/`, because it shares its rule with the standbys through
 * `@coterie/election`.
 */
import { mayServeRead, type ReadDemand, replicaAgeMillis, type ReplicaProgress } from "@coterie/election"

/** How much slower than real time this process's clock may run, as a part of 1. */
const clockDrift = 0.025

/** `wait`: the replica is fresh enough, but has not applied `after` yet. */
export type ReadRoute = "replica" | "wait" | "leader"

/** Chooses where a read goes now. If the replica is too old, the read becomes a strong read. */
export const readRoute = (replica: ReplicaProgress, demand: ReadDemand): ReadRoute => {
  const isFresh =
    demand.stalenessMillis === Number.POSITIVE_INFINITY ||
    mayServeRead(replica, { ...demand, after: undefined }, clockDrift)
  if (!isFresh) return "leader"
  return replica.position >= (demand.after ?? Number.NEGATIVE_INFINITY) ? "replica" : "wait"
}

/** How old data with this closed timestamp may be at that time, in ms. */
export const ageMillisAt = (closedMillis: number, atMillis: number): number =>
  replicaAgeMillis({ closedMillis, position: 0 }, atMillis, clockDrift)
