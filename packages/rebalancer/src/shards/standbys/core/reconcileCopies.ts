/** What the coordinator does after each event in a space whose shards have state. No decision here affects safety: a wrong one costs memory or time. */
import { want } from "../../coordinator/core/askToRenew.ts"
import { logChange } from "../../coordinator/core/changeLog.ts"
import type { CoordinatorTurn } from "../../coordinator/core/coordinatorState.ts"
import { hasHeardAll } from "../../coordinator/core/hasHeardAll.ts"
import { conditionOf } from "../../coordinator/core/hostCondition.ts"
import type { Space, SpaceHost } from "../../coordinator/core/space.ts"
import { chooseSuccessors } from "./chooseSuccessors.ts"
import { placeStandbys } from "./placeStandbys.ts"
import { copySettings, isLoadedAt, isOwnerLoaded, isWarmAt, type StatefulShardSet } from "./shardSetCopies.ts"
import { cutOver, enlistLearners, mayBalance } from "./warmMoves.ts"

/** Moves shards warm, and places their standbys. It takes the place of `beginMoves`. */
export const reconcileCopies = (turn: CoordinatorTurn, space: StatefulShardSet): void => {
  const { copies } = space
  if (!copies.isInformed && haveAllReported(turn, space)) {
    copies.isInformed = true
    for (let shard = 0; shard < space.settings.shards; shard++) logChange(space.log, shard)
  }
  if (turn.nowMillis >= copies.planAtMillis && mayBalance(space)) {
    copies.planAtMillis = Number.POSITIVE_INFINITY
    space.isPlanDue = true
  }
  const hasPlan = () => !space.isPlanDue && !space.isPlanning
  if (hasPlan()) enlistLearners(turn, space)
  chooseSuccessors(turn, space)
  if (hasPlan()) cutOver(turn, space)
  if (!hasPlan()) copies.isPlacementDue = true
  else if (copies.isPlacementDue && copies.isInformed) {
    copies.isPlacementDue = false
    placeStandbys(turn, space)
    countMissing(turn, space)
    for (const host of space.hosts.values()) if (host.copies !== undefined) want(turn, host.node)
  }
  for (const host of space.hosts.values()) listReadable(turn, space, host)
}

const haveAllReported = ({ nowMillis, state }: CoordinatorTurn, space: Space): boolean =>
  nowMillis >= state.unreportedAreFreeAtMillis || hasHeardAll(state, space)

/** Notes in the table of owners where the copies that answer reads have changed. A suspect host is left out. */
const listReadable = (
  { nowMillis, state }: CoordinatorTurn,
  space: StatefulShardSet,
  host: SpaceHost
): void => {
  const states = conditionOf(state, host, nowMillis) === "suspect" ? undefined : host.copies?.states
  const before = host.listedStates
  if (states === before) return
  host.listedStates = states
  for (let shard = 0; shard < space.settings.shards; shard++) {
    // An entry for a shard whose owner has not reported yet would take that owner from the callers.
    const isKnown = space.copies.isInformed || space.tokens[shard] !== 0
    if (isKnown && states?.[shard] !== before?.[shard]) logChange(space.log, shard)
  }
}

/** The nodes whose copies answer reads, in the order in which a process in this zone should ask: its own zone first, and the owner first among equals. */
export const readersOf = (space: Space, shard: number, zone: string | undefined): ReadonlyArray<string> => {
  const distance = (host: SpaceHost) =>
    (zone !== undefined && host.zone === zone ? 0 : 2) + (host.slot === space.owners[shard] ? 0 : 1)
  return [...space.hosts.values()]
    .filter((host) => host.listedStates !== undefined && isLoadedAt(host, shard))
    .toSorted((one, other) => distance(one) - distance(other))
    .map(({ node }) => node)
}

/** Counts the owners that have not loaded their shards, the standbys that are not warm, and the shards that a crash would leave cold. */
export const countMissing = ({ nowMillis, state }: CoordinatorTurn, space: StatefulShardSet): void => {
  const { copies, hostsSeen } = space
  const active = new Set(
    [...space.hosts.values()].filter((host) => conditionOf(state, host, nowMillis) === "active")
  )
  let missing = 0
  for (const [shard, standbys] of copies.standbys.entries()) {
    if (!isOwnerLoaded(space, shard)) missing++
    for (const host of standbys) if (!active.has(host) || !isWarmAt(host, shard)) missing++
  }
  const living = [...space.hosts.values()].filter((host) => conditionOf(state, host, nowMillis) !== "suspect")
  const isExposed = (standbys: ReadonlyArray<SpaceHost>, shard: number): boolean => {
    const standsBy = (host: SpaceHost) => host.slot !== space.owners[shard] && isWarmAt(host, shard)
    return !standbys.some((host) => active.has(host) && standsBy(host)) && !living.some(standsBy)
  }
  copies.withoutWarmStandby =
    copySettings(space).standbys === 0 ? 0 : copies.standbys.filter(isExposed).length
  const { progress } = copies
  if (copies.missing === 0 || missing < progress.missing || hostsSeen !== progress.hostsSeen)
    copies.progress = { hostsSeen, missing, atMillis: nowMillis }
  copies.missing = missing
}

/** Whether a rolling restart must wait: copies are missing, and one got ready within `warmUp`. */
export const awaitsCopies = (space: Space, nowMillis: number): boolean =>
  space.copies !== undefined &&
  space.copies.missing > 0 &&
  nowMillis - space.copies.progress.atMillis < copySettings(space).warmUpMillis
