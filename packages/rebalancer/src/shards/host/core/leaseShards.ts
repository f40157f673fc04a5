/**
 * The leases of shards, at the host: how long this process may run a shard. `coordinator/core/freeShards.ts` has the
 * coordinator's side.
 *
 * A host that is cut off cannot be told to stop, so it must stop by itself before the coordinator gives its shards
 * away. It renews at every interval (`renewLeases.ts`), and a response leases the shards that it lists. The lease
 * counts from when the host sent the renewal, less a margin for clock drift. Suppose that a lease lasts 10 s. b sends a
 * renewal at 0 s, is paused, and reads the response at 12 s. The coordinator may have given shard 7 to c by then.
 * Counted from the response, the lease would let both run the shard. Counted from the renewal, it has expired, and b
 * stops the shard.
 *
 * If the coordinator has not reassigned shard 7, and lists it again under the same token, b does not start it again,
 * but releases it (`letGo.ts`). The shard is then assigned anew, with a higher token. Once b has heard of a newer
 * coordinator, it ignores the earlier one (`obeys` in `host.ts`). Its running leases continue, and the new coordinator
 * renews them after b has reported the shards.
 *
 * What must hold: the clock alone decides whether a shard is owned (`leaseLeftMillis`), even before a timer has fired,
 * and a released or expired shard never starts again under the same token. In a move, the host releases a shard only
 * after its finalizers have ended, or `handOverMillis` has passed. When a lease expires, the coordinator does not wait
 * for finalizers, so only the fencing token can stop their writes.
 */
import type { Leases, Listing } from "../../core/messages.ts"
import { tokensPerList } from "../../core/messageSize.ts"
import { takeChanges } from "../../core/ownerTable.ts"
import { leaseEndMillis } from "../../core/timing.ts"
import { eachToken } from "../../core/tokenList.ts"
import type { HostedShard, HostState, HostStep } from "./hostState.ts"
import { giveBack, letGoOverdue, stopWork } from "./letGo.ts"
import { noteAnswered, renewSoon } from "./renewLeases.ts"

/** Takes in an answer of the newest coordinator. */
export const takeLeases = (step: HostStep, answer: Leases): void => {
  const { nowMillis, state } = step
  const { listing, sentAtMillis } = answer
  const isMore = noteAnswered(state, sentAtMillis)
  if (isMore || answer.more) renewSoon(step)
  state.intervalMillis = answer.intervalMillis
  state.refused = undefined
  state.hasOthers = answer.hasOthers
  state.isSettled = answer.isSettled
  state.rolloutUntilMillis = sentAtMillis + (answer.rolloutMillis ?? 0)
  const { deaths, suspects } = answer
  state.deaths = { ...(suspects && { suspects }), ...(deaths && { deaths }) }
  takeChanges(state.owners, answer.term, answer.table)

  const heard = state.heard ?? { sentAtMillis, version: 0 }
  if (state.copies !== undefined && sentAtMillis >= heard.sentAtMillis) state.roles = answer.roles
  const untilMillis = leaseEndMillis(sentAtMillis, answer.leaseMillis, state.options.drift)
  const isNew = listing !== undefined && nowMillis < untilMillis && continues(listing, heard.version)
  state.heard = {
    sentAtMillis: Math.max(heard.sentAtMillis, sentAtMillis),
    version: isNew ? listing.version : heard.version
  }
  if (isNew) takeListing(step, listing, untilMillis)
  takeGrace(state, answer)
  state.isReady = answer.isReady
}

/**
 * Extends the running leases of shards that a new coordinator has not been told of. A report of thousands of shards
 * takes many round trips, and the old lease leaves time for only a few.
 */
const takeGrace = ({ options, shards, term }: HostState, { graceMillis, sentAtMillis }: Leases): void => {
  if (graceMillis === undefined || shards.size <= tokensPerList(options.space.shards, term) / 2) return
  const untilMillis = leaseEndMillis(sentAtMillis, graceMillis, options.drift)
  for (const hosted of shards.values())
    if (!hosted.isReported) hosted.leasedUntilMillis = Math.max(hosted.leasedUntilMillis, untilMillis)
}

/**
 * A listing holds the changes from `since` to `version`. It applies only if it leaves no gap, and is not older than
 * what the host knows.
 */
const continues = (listing: Listing, version: number): boolean => listing.since <= version && version <= listing.version

const takeListing = (step: HostStep, { run, since, stop }: Listing, untilMillis: number): void => {
  const { options, shards } = step.state
  // A listing from 0 replaces all earlier ones. A shard that it omits is no longer renewed, and stops when its lease expires.
  if (since === 0) for (const hosted of shards.values()) hosted.isListed = false
  eachToken(run, options.space.shards, (shard, token) => runShard(step, shard, token))
  eachToken(stop, options.space.shards, (shard, token) => {
    markListed(step.state, shard, token)
    giveBack(step, shard, token)
  })
  for (const hosted of shards.values())
    if (hosted.isListed) hosted.leasedUntilMillis = Math.max(hosted.leasedUntilMillis, untilMillis)
  step.state.checkAtMillis = Math.min(step.state.checkAtMillis, untilMillis)
}

/** Returns whether the shard is owned here under this token. */
const markListed = ({ shards }: HostState, shard: number, token: number): boolean => {
  const hosted = shards.get(shard)
  if (hosted?.token !== token || hosted.phase === "ending") return false
  hosted.isListed = true
  return true
}

const runShard = (step: HostStep, shard: number, token: number): void => {
  const { effects, state } = step
  if (markListed(state, shard, token)) return
  if (state.shards.has(shard) || state.leaving || token <= (state.spentTokens[shard] ?? 0))
    return giveBack(step, shard, token)
  state.spentTokens[shard] = token
  state.letGo.delete(shard)
  state.shards.set(shard, {
    token,
    phase: "running",
    leasedUntilMillis: Number.NEGATIVE_INFINITY,
    letGoAtMillis: Number.POSITIVE_INFINITY,
    isListed: true,
    isReported: true,
    toldAtMillis: Number.NEGATIVE_INFINITY
  })
  effects.push({ _tag: "Start", shard, token })
}

/** Until when the shard is owned unless its lease is renewed, on its host's clock. */
export const ownedUntilMillis = ({ leasedUntilMillis, letGoAtMillis, phase }: HostedShard): number =>
  phase === "ending" ? Number.NEGATIVE_INFINITY : Math.min(leasedUntilMillis, letGoAtMillis)

/**
 * How long this host owns the shard under this token without a further answer, in ms; 0 once that ended. Decided by the
 * clock alone.
 */
export const leaseLeftMillis = (
  { shards }: HostState,
  { nowMillis, shard, token }: { readonly shard: number; readonly token: number; readonly nowMillis: number }
): number => {
  const hosted = shards.get(shard)
  return hosted?.token === token ? Math.max(0, ownedUntilMillis(hosted) - nowMillis) : 0
}

/** Stops every shard whose lease ran out, and lets go of those whose finalizers had their time. */
export const endLeases = (step: HostStep): void => {
  const { nowMillis, state } = step
  if (nowMillis < state.checkAtMillis) return
  state.checkAtMillis = Number.POSITIVE_INFINITY
  for (const [shard, hosted] of state.shards) {
    if (hosted.phase !== "ending" && nowMillis >= ownedUntilMillis(hosted)) {
      if (hosted.phase === "running") stopWork(step, shard, hosted, "leaseRanOut")
      hosted.phase = "ending"
    }
    if (nowMillis >= hosted.letGoAtMillis) letGoOverdue(step, shard, hosted)
    const next = hosted.phase === "ending" ? hosted.letGoAtMillis : ownedUntilMillis(hosted)
    state.checkAtMillis = Math.min(state.checkAtMillis, next)
  }
}
