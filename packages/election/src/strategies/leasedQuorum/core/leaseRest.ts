/** When a node of a leased quorum can stop polling. */
import { quorumSize } from "../../../core/quorumSize.ts"
import { activeGrant } from "./leaseAcceptor.ts"
import type { LeasedQuorumState } from "./leasedQuorumState.ts"
import { preferredTo } from "./leasePreference.ts"

/**
 * Before this moment a `Poll` changes nothing and the known leader stays, unless another event comes first. `nowMillis`
 * if polls are needed.
 */
export const restsUntilMillis = (state: LeasedQuorumState, nowMillis: number): number => {
  const { role } = state
  if (role._tag === "Follower") return followerRestsUntil(state, nowMillis)
  const isUnchallenged =
    role._tag === "Holder" && role.rebid === undefined && preferredTo(state, state.self, nowMillis).length === 0
  return isUnchallenged ? role.validUntilMillis : nowMillis
}

/** A follower cannot win while a majority has lent its votes to others. */
const followerRestsUntil = (state: LeasedQuorumState, nowMillis: number): number => {
  if (state.openSinceMillis !== undefined || state.lateBids > 0) return nowMillis
  const grants = [activeGrant(state.acceptor, nowMillis), ...[...state.peers.values()].map(({ grant }) => grant)]
  const expiries = grants.flatMap((grant) =>
    grant !== undefined && grant.holder !== state.self && nowMillis < grant.expiresAtMillis
      ? [grant.expiresAtMillis]
      : []
  )
  return expiries.length >= quorumSize(state.members.length) ? Math.min(...expiries) : nowMillis
}
