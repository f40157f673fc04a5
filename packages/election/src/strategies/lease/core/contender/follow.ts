/**
 * In failsafe mode, contenders follow the holder, so that it can go on leading while the store is down. `failsafe.ts`
 * has the timing.
 *
 * A contender asks only the holder in its last observation, and only once it has seen that holder take or renew the
 * lease. Suppose that a leads in production, and b starts on a copy of that database. The copied record names a, but a
 * never writes to the copy. If the record were enough, b would follow a, and so join a cluster whose store it does not
 * share.
 */
import { coverUntil, givesCovers } from "../cover.ts"
import {
  failsafeUntilMillis,
  followIntervalMillis,
  type FollowReply,
  type FollowRequest,
  isSameTerm,
  listFollower,
  takeReply
} from "../failsafe.ts"
import { type ContenderState, renews } from "../leaseContenderState.ts"
import { nothing, type Step } from "./calls.ts"

/** In failsafe mode, asks a holder that writes to this store to list this node. */
export const follow = (state: ContenderState, nowMillis: number): Step => {
  const { asked, following, holder: follower, observation, timing } = state
  if (timing.outageMillis === undefined || observation?.isConfirmed !== true) return [state, nothing]
  const { epoch = 0, holder = follower } = observation.lease ?? {}
  if (holder === follower || (asked?.epoch === epoch && nowMillis < asked.againAtMillis)) return [state, nothing]
  const reply = isSameTerm(following?.reply, observation.lease) ? following?.reply : undefined
  const request = {
    holder,
    epoch,
    follower,
    sentAtMillis: nowMillis,
    ttlMillis: timing.ttlMillis,
    ...(reply && { confirms: reply.repliedAtMillis })
  }
  return [
    { ...state, asked: { epoch, againAtMillis: nowMillis + followIntervalMillis(timing) } },
    [{ _tag: "Follow", request }]
  ]
}

/** Lists a follower, and replies. A leader that no longer renews does neither, so that its lease expires. */
export const followed = (state: ContenderState, request: FollowRequest, nowMillis: number): Step => {
  const { holder, role, timing } = state
  if (role._tag !== "Holding" || role.failsafe === undefined) return [state, nothing]
  const { epoch, failsafe } = role
  if (!isSameTerm(request, { holder, epoch }) || !renews(role, nowMillis)) return [state, nothing]
  const followers = listFollower(failsafe.followers, request, nowMillis)
  const { sentAtMillis } = request
  return [
    { ...state, role: { ...role, failsafe: { ...failsafe, followers } } },
    [
      {
        _tag: "Reply",
        reply: {
          holder,
          epoch,
          sentAtMillis,
          repliedAtMillis: nowMillis,
          ttlMillis: timing.ttlMillis,
          covers: givesCovers(state, nowMillis)
        }
      }
    ]
  ]
}

/** Records the leader's reply to our request to follow it. */
export const replied = (state: ContenderState, reply: FollowReply, nowMillis: number): ContenderState => {
  if (!isSameTerm(reply, state.observation?.lease)) return state
  const following = takeReply(state.following, reply, nowMillis, state.timing)
  const next = { ...state, following }
  return following.reply.covers === true ? coverUntil(next, following.listedUntilMillis) : next
}

/** Lets a settled leader lead beyond its last renewal. Listing the first follower may also bring the end closer. */
export const extend = (state: ContenderState): ContenderState => {
  const { role, timing } = state
  const { outageMillis } = timing
  if (outageMillis === undefined || role._tag !== "Holding" || role.failsafe === undefined) return state
  const { followers, renewedAtMillis } = role.failsafe
  if (renewedAtMillis < (role.settlesAtMillis ?? -Infinity)) return state
  const failsafeUntil = failsafeUntilMillis(followers, renewedAtMillis, { ...timing, outageMillis })
  const validUntilMillis = Math.max(
    renewedAtMillis + timing.ttlMillis - timing.guardMillis,
    Math.min(failsafeUntil, role.stopUntilMillis ?? Infinity)
  )
  return { ...state, role: { ...role, validUntilMillis } }
}
