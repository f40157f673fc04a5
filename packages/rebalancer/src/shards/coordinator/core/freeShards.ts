/**
 * When a shard may be reassigned: after its owner has released it, or after the owner's lease has expired by every clock.
 *
 * The coordinator never infers anything from what a host leaves unsaid.
 */
import type { Renewal } from "../../core/messages.ts"
import { eachToken } from "../../core/tokenList.ts"
import { want } from "./askToRenew.ts"
import type { CoordinatorState, CoordinatorTurn } from "./coordinatorState.ts"
import { restartListing } from "./hostListing.ts"
import { clearTarget, removeOwner, type Space, type SpaceHost } from "./space.ts"

/**
 * Whether nobody can run the shard. One that was never heard of may have been given out by an earlier coordinator: it is free once every lease
 * of that time has run out.
 */
export const isFree = (state: CoordinatorState, space: Space, shard: number, nowMillis: number): boolean =>
  space.owners[shard] === -1 &&
  (space.tokens[shard] !== 0 ||
    nowMillis >= state.unreportedAreFreeAtMillis ||
    (space.hasResumed === true && nowMillis >= (state.outageEndsAtMillis ?? Infinity)))

/** Takes back what this run let go, under this token or an earlier one; its next owner is asked to come for it. */
export const takeLetGo = (turn: CoordinatorTurn, space: Space, host: SpaceHost, { letGo }: Renewal): void => {
  eachToken(letGo, space.settings.shards, (shard, token) => {
    if (space.owners[shard] !== host.slot || token < (space.tokens[shard] ?? 0)) return
    removeOwner(space, shard, { cause: "orphaned", nowMillis: turn.nowMillis })
    const next = space.slots[space.targets[shard] ?? -1]
    if (next !== undefined) want(turn, next.node)
  })
}

/** Takes the shards of hosts to which none were listed for so long that their leases are over, and forgets hosts that stay silent. */
export const expireHosts = ({ nowMillis, state }: CoordinatorTurn, space: Space): void => {
  for (const host of space.hosts.values()) {
    if (nowMillis <= host.listedAtMillis + state.timing.waitMillis) continue
    if (host.held > 0) {
      for (let shard = 0; shard < space.owners.length; shard++)
        if (space.owners[shard] === host.slot) removeOwner(space, shard, { cause: "dead", nowMillis })
      restartListing(host.listing, [])
    }
    if (nowMillis > host.seenAtMillis + state.timing.waitMillis) {
      for (const shard of host.incoming.keys()) clearTarget(space, shard)
      space.forgottenVersion = Math.max(space.forgottenVersion ?? 0, host.listing.version)
      space.hosts.delete(host.run)
      space.slots[host.slot] = undefined
    }
  }
}
