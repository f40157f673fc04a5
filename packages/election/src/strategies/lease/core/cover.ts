/**
 * Failsafe mode with a store that can lose the lease. A forgotten leader that is cut off from the store may lead for
 * `outageMillis`, so a process that notices the loss waits that long. It waits only one `ttl` if it has a cover: it has
 * just led, or the leader has just listed it.
 *
 * That is safe, because no leader can continue without the store and without this process while the cover lasts:
 *
 * - The known leader has stopped if it was this process. Otherwise it still lists this process, which confirms no lease
 *   that is lost.
 * - A later leader took over after the cover began. It continues without the store only once it has settled: the store
 *   has confirmed a renewal that was sent after every such cover had ended. A term that is forgotten before that never
 *   settles, and ends within one `ttl`.
 *
 * So a leader that was paused and replaced wakes without a cover. A process with a shorter `ttl` settles too soon, so a
 * leader that has heard of another `ttl` gives no covers for `outageMillis`. The exception is a new process at an empty
 * store. It cannot tell that store from a new one, so it leads and settles at once.
 */
import type { FollowRequest } from "./failsafe.ts"
import type { ContenderState, ContenderTiming } from "./leaseContenderState.ts"

/**
 * How long after it became the only leader a leader settles. Above the wait at Redis, so that a second loss during that
 * wait is covered too.
 */
export const settleMillis = ({ ttlMillis }: ContenderTiming): number => 1.5 * ttlMillis

/** Whether this node, as the leader, may rely on its successor to wait until it has settled. */
export const givesCovers = ({ coverlessUntilMillis = -Infinity }: ContenderState, nowMillis: number): boolean =>
  nowMillis >= coverlessUntilMillis

/** Takes note of a follower that would settle too soon. */
export const noteFollower = (state: ContenderState, { ttlMillis }: FollowRequest, nowMillis: number): ContenderState =>
  ttlMillis === state.timing.ttlMillis
    ? state
    : { ...state, coverlessUntilMillis: nowMillis + (state.timing.outageMillis ?? 0) }

/** Extends the cover to this moment. */
export const coverUntil = (state: ContenderState, untilMillis: number): ContenderState => ({
  ...state,
  coveredUntilMillis: Math.max(state.coveredUntilMillis ?? -Infinity, untilMillis)
})

/** Gives a node the cover of a leadership that ended at this moment. */
export const coverOwnTerm = (state: ContenderState, endMillis: number): ContenderState =>
  state.timing.outageMillis !== undefined && givesCovers(state, endMillis)
    ? coverUntil(state, endMillis + settleMillis(state.timing) * (1 - 2 * state.timing.drift))
    : state

/** Whether a loss that is noticed at this moment is waited out for one `ttl` only. */
export const isCovered = ({ coveredUntilMillis = -Infinity }: ContenderState, nowMillis: number): boolean =>
  nowMillis < coveredUntilMillis

/** The cover for a claim. The store may notice a loss that the lease does not show, such as a failover. */
export const coverOf = ({
  coveredUntilMillis: untilMillis,
  timing: { ttlMillis }
}: ContenderState): { readonly cover?: { readonly untilMillis: number; readonly ttlMillis: number } } =>
  untilMillis === undefined ? {} : { cover: { untilMillis, ttlMillis } }
