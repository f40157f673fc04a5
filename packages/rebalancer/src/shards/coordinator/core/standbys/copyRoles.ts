/** Which copies a host must keep, and why. A loaded copy is dropped only when the owner and enough standbys are ready. */

import { copyRole, copyState } from "../../../core/copyMessages.ts"
import type { CoordinatorState } from "../coordinatorState.ts"
import { conditionOf } from "../hostCondition.ts"
import type { SpaceHost } from "../space.ts"
import { copySettings, isLoadedAt, isOwnerLoaded, isWarmAt, stateAt, type StatefulShardSet } from "./shardSetCopies.ts"

/** The role of any host for any shard, as of one moment. */
export const rolesAt = (
  state: CoordinatorState,
  space: StatefulShardSet,
  nowMillis: number
): ((host: SpaceHost, shard: number) => keyof typeof copyRole) => {
  const { copies, formers, owners, stopping, targets } = space
  const wanted = copySettings(space).standbys
  const isDecided = copies.isInformed && !copies.isPlacementDue && !space.isPlanDue && !space.isPlanning

  const isSurplus = (host: SpaceHost, shard: number): boolean => {
    if (!isDecided || owners[shard] === -1 || stopping[shard] === 1) return false
    // While a move looks for a learner, a copy that fails shows where not to try again.
    if (!isLoadedAt(host, shard)) return !copies.learners.has(shard) || stateAt(host, shard) !== copyState.failing
    const warm = copies.standbys[shard]!.filter(
      (standby) => isWarmAt(standby, shard) && conditionOf(state, standby, nowMillis) === "active"
    )
    return !copies.learners.has(shard) && isOwnerLoaded(space, shard) && warm.length >= wanted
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
export const writeRoles = (
  state: CoordinatorState,
  space: StatefulShardSet,
  host: SpaceHost,
  nowMillis: number
): string => {
  const roleOf = rolesAt(state, space, nowMillis)
  return Array.from({ length: space.settings.shards }, (_, shard) => copyRole[roleOf(host, shard)]).join("")
}
