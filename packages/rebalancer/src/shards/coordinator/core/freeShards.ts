/**
 * The leases of shards, at the coordinator: when a shard may get a new owner. `host/core/leaseShards.ts` has the host's
 * side.
 *
 * A host that stops renewing may be dead, or cut off and still working. Suppose that a coordinates, and loses contact
 * with b, which owns shard 7. If a gave the shard to c at once, it would run twice. So a notes when a response last
 * listed b's shards (`answerRenewal.ts`), and waits `waitMillis` from then. b counts its lease from the moment it sent
 * that renewal, which is earlier, so b's lease ends first. If b's renewals arrive but a's responses are lost, a would
 * hold the shard for b forever. So a stops listing b's shards once b has confirmed no response for three intervals
 * (`hostCondition.ts`), and the same wait begins.
 *
 * The assignment is not stored. If a dies and c takes over, c learns the owners from their renewals (`takeOver.ts`). A
 * shard that no host reports is not free yet: a may have leased it to b, which c cannot reach. So c waits from its own
 * start, for as long as a has recorded that its leases last (`takeTerms.ts`). Time without any coordinator, as in an
 * outage of the store, counts toward that wait once every living member has reported. The wait ends as soon as c has
 * accounted for every host that may hold a lease (`hostRecord.ts`).
 *
 * What must hold: a shard gets a new owner only after its owner has released it, is proven dead (`endedRuns.ts`), or
 * every lease on it has expired. Neither a death in the membership nor a renewal that omits the shard frees it. Each
 * new owner gets a higher fencing token (`moveShards.ts`).
 */
import type { Renewal } from "../../core/messages.ts"
import { eachToken } from "../../core/tokenList.ts"
import { want } from "./askToRenew.ts"
import type { CoordinatorState, CoordinatorStep } from "./coordinatorState.ts"
import { awaitsNotice, noteDeath } from "./holdBack.ts"
import { restartListing } from "./hostListing.ts"
import { isRecorded, unreportedAreFreeAt } from "./hostRecord.ts"
import { clearTarget, removeOwner, shardsOf, type KindState, type KindHost } from "./kindState.ts"
import { isQuarantinedFrom } from "./placeSuspects.ts"

/** Whether the shard may get a new owner. A token of 0 means that this coordinator has never known an owner of it. */
export const isFree = (state: CoordinatorState, kind: KindState, shard: number, nowMillis: number): boolean =>
  kind.owners[shard] === -1 &&
  !kind.heldBack.has(shard) &&
  (kind.tokens[shard] !== 0 || nowMillis >= Math.min(earlierLeasesEndAt(state, kind), unreportedAreFreeAt(state)))

/** Whether the shard may be leased to this host now. */
export const mayGrant = (
  { nowMillis, state }: CoordinatorStep,
  kind: KindState,
  shard: number,
  host: KindHost
): boolean =>
  isFree(state, kind, shard, nowMillis) &&
  isRecorded(state, host) &&
  !isQuarantinedFrom(kind, shard, host) &&
  !awaitsNotice(kind, shard, nowMillis)

const earlierLeasesEndAt = (state: CoordinatorState, { hasResumed }: KindState): number =>
  Math.min(state.unreportedAreFreeAtMillis, (hasResumed === true ? state.outageEndsAtMillis : undefined) ?? Infinity)

/** Whether every lease of this coordinator and of its predecessors has been released or has expired. */
export const haveAllLeasesEnded = (state: CoordinatorState, nowMillis: number): boolean =>
  nowMillis >= unreportedAreFreeAt(state) &&
  [...state.kinds.values()].every(({ owners }) => owners.every((owner) => owner === -1))

/** Frees the shards that the host has released, and asks their next owners to renew. */
export const takeLetGo = (step: CoordinatorStep, kind: KindState, host: KindHost, { letGo }: Renewal): void => {
  eachToken(letGo, kind.settings.shards, (shard, token) => {
    // A late release must not free a shard that the host has since been given again, with a higher token.
    if (kind.owners[shard] !== host.slot || token < (kind.tokens[shard] ?? 0)) return
    removeOwner(kind, shard, { cause: "orphaned", nowMillis: step.nowMillis })
    const next = kind.slots[kind.targets[shard] ?? -1]
    if (next !== undefined) want(step, next.node)
  })
}

/** Frees the shards of hosts whose leases have expired, and forgets hosts that have also stopped renewing. */
export const expireHosts = (step: CoordinatorStep, kind: KindState): void => {
  const { nowMillis, state } = step
  for (const host of kind.hosts.values()) {
    // An earlier coordinator may have given the host a longer lease.
    if (nowMillis <= host.listedAtMillis + state.timing.waitMillis || nowMillis < earlierLeasesEndAt(state, kind))
      continue
    if (host.held > 0) {
      const shards = shardsOf(kind, host)
      noteDeath(step, kind, shards, { diedAtMillis: host.seenAtMillis, run: host.run })
      for (const shard of shards) removeOwner(kind, shard, { cause: "dead", nowMillis })
      restartListing(host.listing, [])
    }
    if (nowMillis > host.seenAtMillis + state.timing.waitMillis) forgetHost(kind, host)
  }
  kind.isRemoved = kind.hosts.size === 0 && hasGoneForGood(state, kind.lastHost, nowMillis)
}

/** Removes a host that owns nothing. */
export const forgetHost = (kind: KindState, host: KindHost): void => {
  for (const shard of host.incoming.keys()) clearTarget(kind, shard)
  kind.forgottenVersion = Math.max(kind.forgottenVersion ?? 0, host.listing.version)
  kind.hosts.delete(host.run)
  kind.slots[host.slot] = undefined
  kind.lastHost = host
}

/** After a crash of the last process that had a kind, its shards count as without owner for this long. */
const missedMillis = 600_000

/** Whether the host has stopped in order, or has come back without its kind, or has stayed away for long. */
const hasGoneForGood = ({ ended, members }: CoordinatorState, host: KindHost | undefined, nowMillis: number): boolean =>
  host !== undefined &&
  // The membership takes longer to notice a death than its proof does.
  (host.draining || !ended.has(host.run)) &&
  (host.draining || members.get(host.node)?.isAlive === true || nowMillis > host.seenAtMillis + missedMillis)
