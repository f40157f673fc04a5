/**
 * The coordinator is the elected leader. It alone assigns shards to processes, for every kind of shards in the cluster.
 * `freeShards.ts` explains how its leases keep a shard from running twice.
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
  CoordinatorStep
} from "./coordinatorState.ts"
import { expireEndedRuns, takeEndedRuns } from "./endedRuns.ts"
import { expireHosts, mayGrant } from "./freeShards.ts"
import { hasHeardAll } from "./hasHeardAll.ts"
import { reviewDeaths, settleSuccession } from "./holdBack.ts"
import { conditionOf } from "./hostCondition.ts"
import { restartListing } from "./hostListing.ts"
import { closeAccounts, inheritRecord, noteRecorded, updateRecord } from "./hostRecord.ts"
import { relieveHosts } from "./hotShards.ts"
import { shardsOf, type KindState, type KindHost } from "./kindState.ts"
import { beginMoves } from "./moveShards.ts"
import { takePlan } from "./placeShards.ts"
import { superviseProbation } from "./probation.ts"
import { expireRollout } from "./rollout.ts"
import { isStateful } from "./standbys/kindCopies.ts"
import { reconcileCopies } from "./standbys/reconcileCopies.ts"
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
  kinds: new Map(),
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
  const step: CoordinatorStep = { state, nowMillis, effects: [] }
  const changed = applyEvent(step, event)
  const areAllAccountedFor = closeAccounts(step)
  for (const kind of areAllAccountedFor ? state.kinds.values() : changed) {
    if (areAllAccountedFor) resume(step, kind)
    if (state.outageEndsAtMillis !== undefined) kind.hasResumed ||= hasHeardAll(state, kind)
    superviseProbation(step, kind)
    if (isStateful(kind)) reconcileCopies(step, kind)
    else beginMoves(step, kind)
    announceOwners(step, kind)
    requestPlan(step, kind)
  }
  // Other renewals change the record only by removing a host, which can wait for the next tick.
  const isUnchanged = event._tag === "Renewed" && state.record.covered?.has(event.renewal.run) !== false
  if (!isUnchanged) updateRecord(step)
  askWanted(step)
  return step.effects
}

/** Ends the wait for the leases of earlier coordinators. */
const resume = (step: CoordinatorStep, kind: KindState): void => {
  settleSuccession(step, kind)
  kind.isPlanDue = true
  wantTargets(step, kind)
}

/** When the coordinator next wants a `Tick`; never while it knows of no shards. */
export const coordinatorDeadlineMillis = ({ kinds, tickAtMillis, wanted }: CoordinatorState): number =>
  kinds.size === 0 && wanted.size === 0 ? Infinity : tickAtMillis

/**
 * Whether every released shard has its next owner, or no host can take it. If a coordinator resigns earlier, such a
 * shard waits for a whole lease, because the next coordinator cannot know that no host runs it.
 */
export const mayResign = (state: CoordinatorState): boolean => {
  const mayHaveTakers = [...state.wanted.keys()].some((node) => state.members.get(node)?.isAlive === true)
  return [...state.kinds.values()].every(
    (kind) => isHandedOver(kind, mayHaveTakers || kind.hasTakers) && !isAnnouncing(state, kind)
  )
}

const isHandedOver = (kind: KindState, hasTakers: boolean): boolean => {
  for (const shard of kind.moving) if (kind.owners[shard] !== -1) return false
  const mayFindHome = hasTakers && (kind.targeted > 0 || kind.isPlanDue || kind.isPlanning)
  return (
    !mayFindHome ||
    !kind.owners.some((owner, shard) => owner === -1 && kind.tokens[shard] !== 0 && !kind.quarantined.has(shard))
  )
}

/**
 * Once the moves are done, asks each host with an outdated table of owners to renew. If the coordinator stopped before
 * that, calls and streams would wait for the next coordinator.
 */
const announceOwners = (step: CoordinatorStep, kind: KindState): void => {
  for (const { node } of uninformedHosts(step.state, kind, step.nowMillis)) want(step, node)
}

/**
 * Whether a live host has yet to fetch the new owners. A host that is stopping does not count, as it may never renew.
 * `wanted` cannot tell, because a node's renewal for any kind clears it.
 */
const isAnnouncing = (state: CoordinatorState, kind: KindState): boolean =>
  uninformedHosts(state, kind, state.tickAtMillis).some(
    ({ draining, node }) => !draining && state.members.get(node)?.isAlive === true
  )

const uninformedHosts = (state: CoordinatorState, kind: KindState, nowMillis: number): ReadonlyArray<KindHost> =>
  kind.moving.size + kind.unowned > kind.heldBack.size
    ? []
    : [...kind.hosts.values()].filter(
        (host) => hasOutdatedOwners(kind, host) && conditionOf(state, host, nowMillis) !== "suspect"
      )

/** In a stateful kind, the table also changes when standbys change, so the owners have a version of their own. */
const hasOutdatedOwners = ({ copies, log }: KindState, { tableVersion = 0 }: KindHost): boolean =>
  tableVersion < (copies?.ownersVersion ?? log.version)

/** Returns the kinds in which something may have to move now. */
const applyEvent = (step: CoordinatorStep, event: CoordinatorEvent): Iterable<KindState> => {
  const { state } = step
  switch (event._tag) {
    case "Tick":
      return tick(step)
    case "Renewed": {
      const kind = answerRenewal(step, event.from, event.renewal)
      return kind === undefined ? [] : [kind]
    }
    case "Ended":
      takeEndedRuns(step, event.ended)
      return state.kinds.values()
    case "Recorded":
      noteRecorded(step)
      return state.kinds.values()
    case "Members":
      noteMembers(step, event.members)
      return noteHostsOfAllKinds(step)
    case "Decided":
      state.decisions = event.decisions
      for (const kind of state.kinds.values()) kind.isPlanDue = true
      return noteHostsOfAllKinds(step)
    case "Planned": {
      const kind = state.kinds.get(event.space)
      if (kind === undefined) return []
      takePlan(step, kind, event.plan)
      noteRest(kind, event.plan)
      return [kind]
    }
    case "TermRose":
      state.term = event.term
      state.record.write = "due"
      // A host renews a lease in a new term only after that term has listed the shard, so every listing starts over.
      for (const kind of state.kinds.values())
        for (const host of kind.hosts.values()) restartListing(host.listing, shardsOf(kind, host))
      return []
  }
}

const tick = (step: CoordinatorStep): Iterable<KindState> => {
  const { nowMillis, state } = step
  state.tickAtMillis = nowMillis + state.timing.intervalMillis / 4
  expireEndedRuns(step)
  for (const kind of state.kinds.values()) {
    expireHosts(step, kind)
    reviewDeaths(step, kind)
    expireRollout(step, kind)
    wantTargets(step, kind)
    noteHosts(step, kind)
    if (isAtRest(kind)) relieveHosts(step, kind)
  }
  return state.kinds.values()
}

/** Asks each host to renew for which a free shard is waiting. */
const wantTargets = (step: CoordinatorStep, kind: KindState): void => {
  for (const host of kind.hosts.values())
    if (host.incoming.keys().some((shard) => mayGrant(step, kind, shard, host))) want(step, host.node)
}

const noteHostsOfAllKinds = (step: CoordinatorStep): Iterable<KindState> => {
  for (const kind of step.state.kinds.values()) noteHosts(step, kind)
  return step.state.kinds.values()
}
