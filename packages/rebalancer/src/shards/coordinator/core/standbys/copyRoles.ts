/** Which copies a host must keep, and why. A loaded copy is dropped only when the owner and enough standbys are ready. */

import { copyRole, copyState } from "../../../core/copyMessages.ts"
import type { CoordinatorState } from "../coordinatorState.ts"
import { conditionOf } from "../hostCondition.ts"
import type { KindHost } from "../kindState.ts"
import { copySettings, isLoadedAt, isOwnerLoaded, isWarmAt, stateAt, type StatefulKind } from "./kindCopies.ts"

/** The role of any host for any shard, as of one moment. */
export const rolesAt = (
  state: CoordinatorState,
  kind: StatefulKind,
  nowMillis: number
): ((host: KindHost, shard: number) => keyof typeof copyRole) => {
  const { copies, formers, owners, stopping, targets } = kind
  const wanted = copySettings(kind).standbys
  const isDecided = copies.isInformed && !copies.isPlacementDue && !kind.isPlanDue && !kind.isPlanning

  const isSurplus = (host: KindHost, shard: number): boolean => {
    if (!isDecided || owners[shard] === -1 || stopping[shard] === 1) return false
    // While a move looks for a learner, a copy that fails shows where not to try again.
    if (!isLoadedAt(host, shard)) return !copies.learners.has(shard) || stateAt(host, shard) !== copyState.failing
    const warm = copies.standbys[shard]!.filter(
      (standby) => isWarmAt(standby, shard) && conditionOf(state, standby, nowMillis) === "active"
    )
    return !copies.learners.has(shard) && isOwnerLoaded(kind, shard) && warm.length >= wanted
  }

  return (host, shard) => {
    const hasCopy = stateAt(host, shard) !== copyState.none
    // The last owner of an orphan stays marked, so that the next coordinator can give the shard back to it too.
    const wasOwner = owners[shard] === -1 && formers[shard] === host.node && hasCopy
    if (owners[shard] === host.slot || wasOwner) return "owner"
    if (targets[shard] === host.slot && copies.isInformed) return "next"
    if (copies.learners.get(shard)?.host === host) return "learner"
    if (copies.standbys[shard]!.includes(host)) return "standby"
    return hasCopy && !isSurplus(host, shard) ? "spare" : "none"
  }
}

/** One letter of `copyRole` per shard. */
export const writeRoles = (state: CoordinatorState, kind: StatefulKind, host: KindHost, nowMillis: number): string => {
  const roleOf = rolesAt(state, kind, nowMillis)
  return Array.from({ length: kind.settings.shards }, (_, shard) => copyRole[roleOf(host, shard)]).join("")
}
