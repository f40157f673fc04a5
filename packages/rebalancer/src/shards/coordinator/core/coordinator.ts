/**
 * The coordinator is the elected leader. It alone assigns shards to processes, for every space (the shards of one name)
 * of the cluster. `freeShards.ts` explains how its leases keep a shard from running twice.
 *
 * A step takes one event and the time, changes the state in place, and returns effects. The shell sends `Tick` at
 * `coordinatorDeadlineMillis` and performs the effects. It makes no decisions.
 */

import { answerRenewal } from "./answerRenewal.ts"
import { askWanted, want } from "./askToRenew.ts"
import type {
  CoordinatorEffect,
  CoordinatorEvent,
  CoordinatorOptions,
  CoordinatorState,
  CoordinatorTurn
} from "./coordinatorState.ts"
import { expireEndedRuns, takeEndedRuns } from "./endedRuns.ts"
import { expireHosts, mayGrant } from "./freeShards.ts"
import { hasHeardAll } from "./hasHeardAll.ts"
import { reviewDeaths, settleSuccession } from "./holdBack.ts"
import { conditionOf } from "./hostCondition.ts"
import { restartListing } from "./hostListing.ts"
import { closeAccounts, inheritRecord, noteRecorded, updateRecord } from "./hostRecord.ts"
import { relieveHosts } from "./hotShards.ts"
import { beginMoves } from "./moveShards.ts"
import { takePlan } from "./placeShards.ts"
import { superviseProbation } from "./probation.ts"
import { expireRollout } from "./rollout.ts"
import { shardsOf, type Space, type SpaceHost } from "./space.ts"
import { reconcileCopies } from "./standbys/reconcileCopies.ts"
import { isStateful } from "./standbys/shardSetCopies.ts"
import { noteMembers } from "./takeOver.ts"
import { isAtRest, noteHosts, noteRest, requestPlan } from "./whenToPlan.ts"

/** The state of a newly elected coordinator. Send it `Members` immediately, so that it can ask the members to renew. */
export const startCoordinator = (
  {
    earlierHosts,
    earlierMillis,
    id,
    isLocal = false,
    term,
    recordedTerm = term,
    timing,
    vacancyMillis = 0
  }: CoordinatorOptions,
  nowMillis: number
): CoordinatorState => ({
  term,
  id,
  timing,
  isLocal,
  unreportedAreFreeAtMillis: nowMillis + earlierMillis,
  record: inheritRecord(earlierHosts),
  ended: new Map(),
  unrecorded: { above: recordedTerm, below: term },
  ...(vacancyMillis > timing.intervalMillis && {
    outageEndsAtMillis: nowMillis + earlierMillis - vacancyMillis
  }),
  spaces: new Map(),
  members: new Map(),
  decisions: { drained: [], pins: [], paused: false },
  wanted: new Map(),
  tickAtMillis: nowMillis
})

/** Applies one event, and returns what to do in order. */
export const stepCoordinator = (
  state: CoordinatorState,
  event: CoordinatorEvent,
  nowMillis: number
): ReadonlyArray<CoordinatorEffect> => {
  const turn: CoordinatorTurn = { state, nowMillis, effects: [] }
  const changed = applyEvent(turn, event)
  const areAllAccountedFor = closeAccounts(turn)
  for (const space of areAllAccountedFor ? state.spaces.values() : changed) {
    if (areAllAccountedFor) resume(turn, space)
    if (state.outageEndsAtMillis !== undefined) space.hasResumed ||= hasHeardAll(state, space)
    superviseProbation(turn, space)
    if (isStateful(space)) reconcileCopies(turn, space)
    else beginMoves(turn, space)
    announceOwners(turn, space)
    requestPlan(turn, space)
  }
  // Other renewals change the record only by removing a host, which can wait for the next tick.
  const isUnchanged = event._tag === "Renewed" && state.record.covered?.has(event.renewal.run) !== false
  if (!isUnchanged) updateRecord(turn)
  askWanted(turn)
  return turn.effects
}

/** Ends the wait for the leases of earlier coordinators. */
const resume = (turn: CoordinatorTurn, space: Space): void => {
  settleSuccession(turn, space)
  space.isPlanDue = true
  wantTargets(turn, space)
}

/** When the coordinator next wants a `Tick`; never while it knows of no shards. */
export const coordinatorDeadlineMillis = ({ spaces, tickAtMillis, wanted }: CoordinatorState): number =>
  spaces.size === 0 && wanted.size === 0 ? Infinity : tickAtMillis

/**
 * Whether every released shard has its next owner, or no host can take it. If a coordinator resigns earlier, such a
 * shard waits for a whole lease, because the next coordinator cannot know that no host runs it.
 */
export const mayResign = (state: CoordinatorState): boolean => {
  const mayHaveTakers = [...state.wanted.keys()].some((node) => state.members.get(node)?.isAlive === true)
  return [...state.spaces.values()].every(
    (space) => isHandedOver(space, mayHaveTakers || space.hasTakers) && !isAnnouncing(state, space)
  )
}

const isHandedOver = (space: Space, hasTakers: boolean): boolean => {
  for (const shard of space.moving) if (space.owners[shard] !== -1) return false
  const mayFindHome = hasTakers && (space.targeted > 0 || space.isPlanDue || space.isPlanning)
  return (
    !mayFindHome ||
    !space.owners.some((owner, shard) => owner === -1 && space.tokens[shard] !== 0 && !space.quarantined.has(shard))
  )
}

/**
 * Once the moves are done, asks each host with an outdated table of owners to renew. If the coordinator stopped before
 * that, calls and streams would wait for the next coordinator.
 */
const announceOwners = (turn: CoordinatorTurn, space: Space): void => {
  for (const { node } of uninformedHosts(turn.state, space, turn.nowMillis)) want(turn, node)
}

/**
 * Whether a live host has yet to fetch the new owners. A host that is stopping does not count, as it may never renew.
 * `wanted` cannot tell, because a node's renewal for any space clears it.
 */
const isAnnouncing = (state: CoordinatorState, space: Space): boolean =>
  uninformedHosts(state, space, state.tickAtMillis).some(
    ({ draining, node }) => !draining && state.members.get(node)?.isAlive === true
  )

const uninformedHosts = (state: CoordinatorState, space: Space, nowMillis: number): ReadonlyArray<SpaceHost> =>
  space.moving.size + space.unowned > space.heldBack.size
    ? []
    : [...space.hosts.values()].filter(
        (host) => hasOutdatedOwners(space, host) && conditionOf(state, host, nowMillis) !== "suspect"
      )

/** In a stateful space, the table also changes when standbys change, so the owners have a version of their own. */
const hasOutdatedOwners = ({ copies, log }: Space, { tableVersion = 0 }: SpaceHost): boolean =>
  tableVersion < (copies?.ownersVersion ?? log.version)

/** Returns the spaces in which something may have to move now. */
const applyEvent = (turn: CoordinatorTurn, event: CoordinatorEvent): Iterable<Space> => {
  const { state } = turn
  switch (event._tag) {
    case "Tick":
      return tick(turn)
    case "Renewed": {
      const space = answerRenewal(turn, event.from, event.renewal)
      return space === undefined ? [] : [space]
    }
    case "Ended":
      takeEndedRuns(turn, event.ended)
      return state.spaces.values()
    case "Recorded":
      noteRecorded(turn)
      return state.spaces.values()
    case "Members":
      noteMembers(turn, event.members)
      return noteHostsOfAllSpaces(turn)
    case "Decided":
      state.decisions = event.decisions
      for (const space of state.spaces.values()) space.isPlanDue = true
      return noteHostsOfAllSpaces(turn)
    case "Planned": {
      const space = state.spaces.get(event.space)
      if (space === undefined) return []
      takePlan(turn, space, event.plan)
      noteRest(space, event.plan)
      return [space]
    }
    case "TermRose":
      state.term = event.term
      state.record.write = "due"
      // A host renews a lease in a new term only after that term has listed the shard, so every listing starts over.
      for (const space of state.spaces.values())
        for (const host of space.hosts.values()) restartListing(host.listing, shardsOf(space, host))
      return []
  }
}

const tick = (turn: CoordinatorTurn): Iterable<Space> => {
  const { nowMillis, state } = turn
  state.tickAtMillis = nowMillis + state.timing.intervalMillis / 4
  expireEndedRuns(turn)
  for (const space of state.spaces.values()) {
    expireHosts(turn, space)
    reviewDeaths(turn, space)
    expireRollout(turn, space)
    wantTargets(turn, space)
    noteHosts(turn, space)
    if (isAtRest(space)) relieveHosts(turn, space)
  }
  return state.spaces.values()
}

/** Asks each host to renew for which a free shard is waiting. */
const wantTargets = (turn: CoordinatorTurn, space: Space): void => {
  for (const host of space.hosts.values())
    if (host.incoming.keys().some((shard) => mayGrant(turn, space, shard, host))) want(turn, host.node)
}

const noteHostsOfAllSpaces = (turn: CoordinatorTurn): Iterable<Space> => {
  for (const space of turn.state.spaces.values()) noteHosts(turn, space)
  return turn.state.spaces.values()
}
