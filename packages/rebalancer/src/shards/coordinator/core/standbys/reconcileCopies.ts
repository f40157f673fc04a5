/**
 * Standbys: how the coordinator keeps a shard with state from pausing while a new owner loads it, which may take
 * minutes.
 *
 * Other hosts load the state in advance. Each copy follows the user's database, never the owner, and is warm once it
 * keeps up (`host/core/hostCopies.ts`). Hosts report their copies with each renewal, and the response says which to
 * keep (`copyRoles.ts`).
 *
 * - Suppose that a owns shard 7, and b is its standby (`placeStandbys.ts`). If a crashes, the shard still waits until
 *   a's lease expires or a is proven dead. It then goes to the host with the best copy, b, even if c is emptier
 *   (`chooseSuccessors.ts`).
 * - If the planner moves the shard from a to c, then c first loads it as a learner, and a is stopped only once c is
 *   warm. If c is not warm within `warmUp`, a drain proceeds with a cold start, and any other move is postponed
 *   (`warmMoves.ts`).
 * - A new coordinator knows no copies. If it acted on the first reports, it would have c load what b already holds. So
 *   it places no standby and drops no copy until every living member has reported, or the old leases have expired
 *   (`isInformed`).
 *
 * What must hold: a loaded copy is dropped only when the owner has loaded the shard and enough standbys are warm. No
 * decision here affects safety: a wrong one costs memory or time. A copy gives no right to write, and b may lack a's
 * last writes. So every new owner needs a lease, runs the user's `fence`, and catches up once more before it starts
 * (`promote.ts`).
 */
import { want } from "../askToRenew.ts"
import { logChange } from "../changeLog.ts"
import type { CoordinatorStep } from "../coordinatorState.ts"
import { hasHeardAll } from "../hasHeardAll.ts"
import { conditionOf } from "../hostCondition.ts"
import { unreportedAreFreeAt } from "../hostRecord.ts"
import type { KindState, KindHost } from "../kindState.ts"
import { chooseSuccessors } from "./chooseSuccessors.ts"
import { copySettings, isLoadedAt, isOwnerLoaded, isWarmAt, type StatefulKind } from "./kindCopies.ts"
import { placeStandbys } from "./placeStandbys.ts"
import { cutOver, enlistLearners, mayBalance } from "./warmMoves.ts"

/** Runs after each event in a kind whose shards have state, in place of `beginMoves`. */
export const reconcileCopies = (step: CoordinatorStep, kind: StatefulKind): void => {
  const { copies } = kind
  const oldLeasesHaveExpired = step.nowMillis >= unreportedAreFreeAt(step.state)
  if (!copies.isInformed && (oldLeasesHaveExpired || hasHeardAll(step.state, kind))) {
    copies.isInformed = true
    for (let shard = 0; shard < kind.settings.shards; shard++) logChange(kind.log, shard)
  }
  if (step.nowMillis >= copies.planAtMillis && mayBalance(kind)) {
    copies.planAtMillis = Number.POSITIVE_INFINITY
    kind.isPlanDue = true
  }
  const hasPlan = () => !kind.isPlanDue && !kind.isPlanning
  if (hasPlan()) enlistLearners(step, kind)
  chooseSuccessors(step, kind)
  if (hasPlan()) cutOver(step, kind)
  if (!hasPlan()) copies.isPlacementDue = true
  else if (copies.isPlacementDue && copies.isInformed) {
    copies.isPlacementDue = false
    placeStandbys(step, kind)
    countMissing(step, kind)
    for (const host of kind.hosts.values()) if (host.copies !== undefined) want(step, host.node)
  }
  for (const host of kind.hosts.values()) listReadable(step, kind, host)
}

/** Notes in the table of owners where the copies that answer reads have changed. A suspect host is left out. */
const listReadable = ({ nowMillis, state }: CoordinatorStep, kind: StatefulKind, host: KindHost): void => {
  const states = conditionOf(state, host, nowMillis) === "suspect" ? undefined : host.copies?.states
  const before = host.listedStates
  if (states === before) return
  host.listedStates = states
  for (let shard = 0; shard < kind.settings.shards; shard++) {
    // If the owner has not reported yet, the entry would name no owner, and callers would forget the one that they know.
    const isKnown = kind.copies.isInformed || kind.tokens[shard] !== 0
    if (isKnown && states?.[shard] !== before?.[shard]) logChange(kind.log, shard)
  }
}

/**
 * The nodes whose copies answer reads, in the order in which a process in this zone should ask: its own zone first, and
 * the owner first among equals.
 */
export const readersOf = (kind: KindState, shard: number, zone: string | undefined): ReadonlyArray<string> => {
  const distance = (host: KindHost) =>
    (zone !== undefined && host.zone === zone ? 0 : 2) + (host.slot === kind.owners[shard] ? 0 : 1)
  return [...kind.hosts.values()]
    .filter((host) => host.listedStates !== undefined && isLoadedAt(host, shard))
    .toSorted((one, other) => distance(one) - distance(other))
    .map(({ node }) => node)
}

/**
 * Counts the owners that have not loaded their shards, the standbys that are not warm, and the shards that a crash
 * would leave cold.
 */
export const countMissing = ({ nowMillis, state }: CoordinatorStep, kind: StatefulKind): void => {
  const { copies, hostsSeen } = kind
  const active = new Set([...kind.hosts.values()].filter((host) => conditionOf(state, host, nowMillis) === "active"))
  let missing = 0
  for (const [shard, standbys] of copies.standbys.entries()) {
    if (!isOwnerLoaded(kind, shard)) missing++
    for (const host of standbys) if (!active.has(host) || !isWarmAt(host, shard)) missing++
  }
  const living = [...kind.hosts.values()].filter((host) => conditionOf(state, host, nowMillis) !== "suspect")
  const isExposed = (standbys: ReadonlyArray<KindHost>, shard: number): boolean => {
    const standsBy = (host: KindHost) => host.slot !== kind.owners[shard] && isWarmAt(host, shard)
    return !standbys.some((host) => active.has(host) && standsBy(host)) && !living.some(standsBy)
  }
  copies.withoutWarmStandby = copySettings(kind).standbys === 0 ? 0 : copies.standbys.filter(isExposed).length
  const { progress } = copies
  if (copies.missing === 0 || missing < progress.missing || hostsSeen !== progress.hostsSeen)
    copies.progress = { hostsSeen, missing, atMillis: nowMillis }
  copies.missing = missing
}

/** Whether a rolling restart must wait: copies are missing, and one got ready within `warmUp`. */
export const awaitsCopies = (kind: KindState, nowMillis: number): boolean =>
  kind.copies !== undefined &&
  kind.copies.missing > 0 &&
  nowMillis - kind.copies.progress.atMillis < copySettings(kind).warmUpMillis
