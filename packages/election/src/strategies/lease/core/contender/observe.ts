/** A waiting contender reads the lease. It notes when the lease last changed, and whether the store has lost it. */
import type { Lease } from "../../../../stores/LeaseStore.ts"
import { isCovered } from "../cover.ts"
import type { ContenderState } from "../leaseContenderState.ts"

/** Records the lease that a read has returned. */
export const seen = (state: ContenderState, lease: Lease | undefined, nowMillis: number): ContenderState => {
  const { observation } = state
  const isSame =
    observation !== undefined && observation.lease?.epoch === lease?.epoch && observation.lease?.seq === lease?.seq
  const isAnothers = lease?.holder !== undefined && lease.holder !== state.holder
  return {
    ...state,
    ...(!isSame && changed(state, lease, nowMillis)),
    highestEpoch: Math.max(state.highestEpoch, lease?.epoch ?? 0),
    mustRead: false,
    // Once another node has led, the cooldown after our resignation is over.
    standBackUntilMillis: isAnothers ? nowMillis : state.standBackUntilMillis
  }
}

const changed = (
  state: ContenderState,
  lease: Lease | undefined,
  nowMillis: number
): Pick<ContenderState, "overlapUntilMillis" | "observation"> => {
  // A change happened no later than it was read; when it was asked for, the holder may not have renewed yet.
  const observation = { lease, sinceMillis: nowMillis, isConfirmed: isConfirmed(state, lease) }
  const { drift, outageMillis, ttlMillis } = state.timing
  const after = (millis: number) => nowMillis + millis * (1 + drift)
  if (!wasForgotten(state, lease)) {
    // In failsafe mode, a node that writes after a loss had a cover or has waited. So a long wait is over for the others too.
    return outageMillis === undefined || state.overlapUntilMillis === undefined
      ? { observation }
      : { observation, overlapUntilMillis: Math.min(state.overlapUntilMillis, after(ttlMillis)) }
  }
  // The forgotten holder renewed no later than now.
  const storedMillis = state.observation?.lease?.ttlMillis ?? ttlMillis
  // To a new process, an emptied store looks like a new one.
  if (state.highestEpoch === 0) return { observation, overlapUntilMillis: after(storedMillis) }
  if (outageMillis === undefined) {
    const lostUntilMillis = after(Math.max(storedMillis, lease?.holder === undefined ? 0 : lease.ttlMillis))
    return { observation: { ...observation, lostUntilMillis }, overlapUntilMillis: after(storedMillis) }
  }
  // Without a cover this node would not use the lease for long, so it leaves the lease to a node that has one.
  const covered = isCovered(state, nowMillis)
  const overlapUntilMillis = after(covered ? ttlMillis : Math.max(outageMillis, storedMillis))
  const isFree = covered && lease?.holder === undefined
  const lostUntilMillis = isFree ? (state.following?.boundUntilMillis ?? nowMillis) : overlapUntilMillis
  return { observation: { ...observation, lostUntilMillis }, overlapUntilMillis }
}

/** Whether a change shows that the holder writes to this store: it has renewed the lease, or has just taken it. */
const isConfirmed = ({ highestEpoch, observation }: ContenderState, lease: Lease | undefined): boolean => {
  if (lease?.holder === undefined) return false
  const before = observation?.lease
  if (before?.holder === lease.holder && before.epoch === lease.epoch)
    return observation?.isConfirmed === true || lease.seq > before.seq
  const isFirstRead = observation === undefined && highestEpoch === 0
  return lease.seq === 1 && !isFirstRead
}

/** Whether the store has lost the lease, or shows an earlier one than before. */
const wasForgotten = (
  { highestEpoch, keepsReleased, observation }: ContenderState,
  lease: Lease | undefined
): boolean => (lease === undefined ? keepsReleased === true : lease.epoch < (observation?.lease?.epoch ?? highestEpoch))
