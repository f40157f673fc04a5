/** Which hosts may be given shards. */
import type { CoordinatorState } from "./coordinatorState.ts"
import type { KindHost } from "./kindState.ts"

/**
 * `active` hosts give and take, `draining` ones only give; `suspect` ones keep what they have for as long as their
 * leases last.
 */
export type HostCondition = "active" | "draining" | "suspect"

/** The condition of a host at this moment. */
export const conditionOf = (state: CoordinatorState, host: KindHost, nowMillis: number): HostCondition => {
  const isUnreachable = nowMillis - host.seenAtMillis >= 2.5 * state.timing.intervalMillis
  if (isUnreachable || isDeaf(state, host, nowMillis)) return "suspect"
  if (host.draining || state.decisions.drained.includes(host.node)) return "draining"
  return state.members.get(host.node)?.isAlive === false ? "suspect" : "active"
}

/**
 * Whether the host has confirmed no newer response for three intervals, as when the link to it works in one direction
 * only.
 */
export const isDeaf = ({ timing }: CoordinatorState, host: KindHost, nowMillis: number): boolean =>
  nowMillis - host.heardAtMillis > 3 * timing.intervalMillis

/** Whether the host may be given a shard. A host that is barred may be given only its shard on trial. */
export const mayTake = (state: CoordinatorState, host: KindHost, nowMillis: number, shard?: number): boolean =>
  host.capacity > 0 &&
  conditionOf(state, host, nowMillis) === "active" &&
  (host.isBarred !== true || (shard !== undefined && shard === host.probation?.trial))
