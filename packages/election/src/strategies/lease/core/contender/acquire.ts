/** A waiting contender takes a lease that is free or has expired. */
import { coverOf, settleMillis } from "../cover.ts"
import {
  type ContenderState,
  expiresAtMillis,
  type Holding,
  isLeader,
  type LeaseCall,
  type PendingCall
} from "../leaseContenderState.ts"
import { type Moment, nothing, scheduleRetry, type Step } from "./calls.ts"
import { usableDeath } from "./death.ts"
import { confirmed } from "./hold.ts"

/** The call that takes or releases the lease as it was last read, if one is due. */
export const claimOn = (state: ContenderState, nowMillis: number): LeaseCall | undefined => {
  const { highestEpoch, holder, observation, standBackUntilMillis } = state
  if (observation === undefined || nowMillis < (observation.lostUntilMillis ?? -Infinity)) return undefined
  const { lease } = observation
  const isOurs = lease?.holder === holder
  const standsBack = nowMillis < standBackUntilMillis
  // Ours, and not held: a takeover or a release whose answer was lost. Its epoch is over, the lease is not.
  if (isOurs && standsBack) return { _tag: "Release", epoch: lease.epoch }
  const death = usableDeath(state)
  if (death?.wasSettled === true && lease !== undefined)
    return { _tag: "Release", epoch: lease.epoch, of: death.holder }
  return !standsBack && (isOurs || nowMillis >= expiresAtMillis(state))
    ? { _tag: "TakeOver", from: lease, epochMin: highestEpoch + 1, ...coverOf(state) }
    : undefined
}

/**
 * Since when no node can have led, by the last read. A lease in our name has had no other holder since we lost or
 * claimed it.
 */
export const vacantSince = (state: ContenderState, nowMillis: number): number => {
  const holder = state.observation?.lease?.holder
  if (holder === undefined) return nowMillis
  return holder === state.holder ? (state.vacantSinceMillis ?? nowMillis) : expiresAtMillis(state)
}

/**
 * Leads after a successful takeover, unless the answer came after the lease had expired, or the epoch did not rise
 * because the store was restored. In both cases the next read shows our own name, and we take the lease again.
 */
export const taken = (
  state: ContenderState,
  epoch: number,
  { call, sentAtMillis }: PendingCall,
  event: Moment
): Step => {
  const next = { ...state, highestEpoch: Math.max(state.highestEpoch, epoch), observation: undefined }
  const { overlapUntilMillis = -Infinity, vacantSinceMillis = sentAtMillis } = state
  const vacant: Holding = {
    _tag: "Holding",
    epoch,
    validUntilMillis: -Infinity,
    renewAtMillis: 0,
    stopUntilMillis: undefined,
    vacancyMillis: Math.max(0, sentAtMillis - Math.max(vacantSinceMillis, overlapUntilMillis)),
    // A new process at an empty store knows of no term before its own.
    ...(state.highestEpoch > 0 && {
      settlesAtMillis: Math.max(event.nowMillis, overlapUntilMillis) + settleMillis(state.timing)
    })
  }
  const leading = { ...next, role: confirmed(next, vacant, sentAtMillis) }
  const { highestEpoch } = state
  if (isLeader(leading, event.nowMillis) && epoch > highestEpoch) return [leading, [{ _tag: "Lead", epoch }]]
  // From then on it takes over from itself, until the epochs have risen far enough.
  const isNews = epoch <= highestEpoch && call._tag === "TakeOver" && call.from?.holder !== state.holder
  // The observation stays, so that the low epoch does not count as another loss.
  const retrying = epoch > highestEpoch ? next : state
  return [scheduleRetry(retrying, event), isNews ? [{ _tag: "WentBack", epoch, highestEpoch }] : nothing]
}
