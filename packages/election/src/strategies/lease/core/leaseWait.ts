/** Explains what a contender is waiting for while the store responds but no leader is active. It makes no decisions. */
import { type ContenderState, expiresAtMillis, nodeOf } from "./leaseContenderState.ts"

export interface LeaseWait {
  /** The node whose lease must expire; undefined if the store may have forgotten the holder. */
  readonly holder: string | undefined
  readonly leftMillis: number
}

/** `storeMillis` is how much longer the store itself refuses a takeover. */
export const leaseWait = (state: ContenderState, nowMillis: number, storeMillis: number): LeaseWait | undefined => {
  const { reachable, role, observation } = state
  if (role._tag === "Holding" || !reachable || observation === undefined) return undefined
  const ownMillis = expiresAtMillis(state) - nowMillis
  const leftMillis = Math.max(ownMillis, storeMillis)
  const holder = observation.lease?.holder
  if (leftMillis <= 0) return undefined
  if (holder === undefined || observation.lostUntilMillis !== undefined) return { holder: undefined, leftMillis }
  if (!hasMissedRenewal(state, nowMillis)) return undefined
  return { holder: storeMillis > ownMillis ? undefined : nodeOf(holder), leftMillis }
}

/**
 * A holder renews after a third of its `ttl`. In failsafe mode the lease does not show that `ttl`, and a reply counts
 * as well.
 */
const hasMissedRenewal = ({ following, observation, timing }: ContenderState, nowMillis: number): boolean => {
  const showsTtl = timing.outageMillis === undefined && observation?.isConfirmed === true
  const ttlMillis = showsTtl ? (observation.lease?.ttlMillis ?? 0) : timing.ttlMillis
  const repliedAtMillis = (following?.boundUntilMillis ?? -Infinity) - ttlMillis
  return nowMillis - Math.max(observation?.sinceMillis ?? nowMillis, repliedAtMillis) > 0.75 * ttlMillis
}
