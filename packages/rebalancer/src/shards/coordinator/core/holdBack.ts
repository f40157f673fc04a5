/**
 * Keeps one shard from ending every process in turn, as it does if its `run` or an alarm uses up all memory.
 *
 * The coordinator counts, for each shard, the owners in a row that have died. A count is cleared when an owner lasts
 * twice as long as the last one did, and when a lost owner turns out to be alive, as after a network cut or a pause.
 *
 * A process may also crash for reasons of its own, and get the same shards after each restart. So from the second quick
 * death on, the shards go to other processes (`placeSuspects.ts`), where the harmless ones are cleared.
 *
 * All processes may also die in turn, in a drill or of a leak that they share. Some shard then meets seven deaths in a
 * row by chance. So a shard's slow deaths are forgotten once it outlives the owner of other shards.
 *
 * Shards 0 to 7 may still all reach the limit because of shard 5, as with a single worker. The coordinator then holds 4
 * to 7 back for a moment. The owner of 0 to 3 lives, which clears their counts. 4 to 7 start, and their owner dies, so
 * 6 and 7 are held back, and so on. Shard 5 is there at every death, so it always has the highest count. Once no other
 * shard has that count, it alone is held back, for longer each time.
 *
 * The shard may end the coordinator's own process too. So responses carry the counts, and the hosts hand them to the
 * next coordinator. Shards with state are left out, because their standbys are placed apart.
 */
import { probationMillis } from "@coterie/election/internal/core/proofName"

import { termOf } from "../../core/fencingToken.ts"
import type { Renewal, Suspects } from "../../core/messages.ts"
import { eachToken } from "../../core/tokenList.ts"
import { want } from "./askToRenew.ts"
import type { CoordinatorState, CoordinatorStep } from "./coordinatorState.ts"
import { unreportedAreFreeAt } from "./hostRecord.ts"
import { clearTarget, ownerOfShard, type KindState, type KindHost, type Suspicion } from "./kindState.ts"

/**
 * After so many deaths in a row, a shard is tried elsewhere, and then held back. A death is quick within
 * `probationMillis`. Slower ones prove less, because a deploy or a drill that kills processes looks the same.
 */
const deaths = { toMove: { quick: 2, count: 4 }, toHold: { quick: 3, count: 7 } }

/** A longer life counts as this long. */
const lifeMillisMax = 300_000

/** The first is also the pause of a half, and leaves the other half time to prove harmless. */
const pauseMillis = { first: 15_000, longest: 300_000 }

/** More counts would not fit a message. */
const toldMax = 256

/** One survivor is enough to pass the counts on, and in a large cluster they would fill every response. */
const toldHostsMax = 8

/** How many lost runs are remembered, in case they come back. */
const lostMax = 8

/** By how many deaths the shard is past a limit; negative before it. */
const excess = ({ count, quick }: Suspicion, limit: (typeof deaths)["toHold"]): number =>
  Math.max(quick - limit.quick, count - limit.count)

/** Whether the shard should be tried at a process that was running before its last owner died. */
export const needsOtherProcess = (suspicion: Suspicion | undefined): boolean =>
  suspicion !== undefined && excess(suspicion, deaths.toMove) >= 0

/** Whether only slow deaths are the reason for that. */
export const isSlowSuspect = (suspicion: Suspicion | undefined): boolean =>
  suspicion !== undefined && needsOtherProcess(suspicion) && suspicion.quick < deaths.toMove.quick

/** How long the shard has been with its owner. One that a new coordinator has found there counts as old. */
const lifeOf = ({ causes, sinceMillis, suspects }: KindState, shard: number, atMillis: number): number => {
  const before = causes[shard] === "found" ? (suspects.get(shard)?.earlierLifeMillis ?? lifeMillisMax) : 0
  return Math.max(0, atMillis - sinceMillis[shard]!) + before
}

const isCleared = ({ lifeMillis: lastLifeMillis }: Suspicion, lifeMillis: number): boolean =>
  lifeMillis >= Math.max(probationMillis, 2 * lastLifeMillis)

/** Call it while the lost run still owns the shards. `run` is given if its death is not proven. */
export const noteDeath = (
  step: CoordinatorStep,
  kind: KindState,
  shards: ReadonlyArray<number>,
  { diedAtMillis, run }: { readonly diedAtMillis: number; readonly run?: string }
): void => {
  const lives = new Map(shards.map((shard) => [shard, lifeOf(kind, shard, diedAtMillis)]))
  countDeath(step, kind, lives, { diedAtMillis, freeAtMillis: step.nowMillis })
  if (run !== undefined) kind.lost = [{ run, shards }, ...kind.lost].slice(0, lostMax)
}

const countDeath = (
  step: CoordinatorStep,
  kind: KindState,
  lives: ReadonlyMap<number, number>,
  { diedAtMillis, freeAtMillis }: { readonly diedAtMillis: number; readonly freeAtMillis: number }
): void => {
  if (kind.copies !== undefined || lives.size === 0) return
  noteOtherDeath(step, kind, Number.isFinite(diedAtMillis) ? diedAtMillis : step.nowMillis)
  let worst: { readonly suspicion: Suspicion; readonly shards: Array<number> } | undefined
  for (const [shard, life] of lives) {
    const before = kind.suspects.get(shard)
    const { count, quick } = before === undefined || isCleared(before, life) ? { count: 0, quick: 0 } : before
    const lifeMillis = Math.min(life, lifeMillisMax)
    const suspicion = { count: count + 1, quick: quick + Number(life < probationMillis), lifeMillis, diedAtMillis }
    kind.suspects.set(shard, suspicion)
    if (needsOtherProcess(suspicion)) replan(kind, shard)
    if (excess(suspicion, deaths.toHold) < 0) continue
    if (worst === undefined || suspicion.count > worst.suspicion.count) worst = { suspicion, shards: [shard] }
    else if (suspicion.count === worst.suspicion.count) worst.shards.push(shard)
  }
  if (worst === undefined) return
  const { shards, suspicion } = worst
  const isKnown = shards.length === 1
  const doublings = isKnown ? excess(suspicion, deaths.toHold) : 0
  const firstMillis = Math.max(pauseMillis.first, Math.round(3 * suspicion.lifeMillis))
  const millis = Math.min(firstMillis * 2 ** doublings, pauseMillis.longest)
  const held = shards.slice(shards.length >> 1)
  for (const shard of held) hold(kind, shard, freeAtMillis + millis)
  step.effects.push({ _tag: "HeldBack", space: kind.settings.name, shards: held, millis, isKnown })
}

/** Processes that die together, as with their machine, are no evidence for each other's shards. */
const noteOtherDeath = ({ state }: CoordinatorStep, { suspects }: KindState, atMillis: number): void => {
  for (const [shard, suspicion] of suspects)
    if (suspicion.count > suspicion.quick && atMillis > suspicion.diedAtMillis + noticeMillis(state))
      suspects.set(shard, { ...suspicion, othersDiedAtMillis: atMillis })
}

const forgetSlowDeaths = (kind: KindState, shard: number, suspicion: Suspicion): void => {
  if (suspicion.quick === 0) return clear(kind, shard)
  const quickOnly = { ...suspicion, count: suspicion.quick, othersDiedAtMillis: undefined }
  kind.suspects.set(shard, quickOnly)
  if (isSlowSuspect(suspicion)) kind.isPlanDue = true
  if (excess(quickOnly, deaths.toHold) < 0) release(kind, shard)
}

const replan = (kind: KindState, shard: number): void => {
  // Its owner may have died while it was stopping for a move.
  kind.moving.delete(shard)
  clearTarget(kind, shard)
  kind.isPlanDue = true
}

const hold = (kind: KindState, shard: number, untilMillis: number): void => {
  kind.heldBack.set(shard, untilMillis)
  replan(kind, shard)
}

const release = (kind: KindState, shard: number): void => {
  if (kind.heldBack.delete(shard)) kind.isPlanDue = true
}

const clear = (kind: KindState, shard: number): void => {
  // The planner may move it again.
  if (needsOtherProcess(kind.suspects.get(shard))) kind.isPlanDue = true
  kind.suspects.delete(shard)
  release(kind, shard)
}

/** Clears the counts of shards that have proved harmless, and ends the pauses that are over. */
export const reviewDeaths = (step: CoordinatorStep, kind: KindState): void => {
  const { nowMillis, state } = step
  for (const [shard, suspicion] of kind.suspects) {
    const owner = ownerOfShard(kind, shard)
    if (owner !== undefined && isCleared(suspicion, lifeOf(kind, shard, owner.seenAtMillis))) clear(kind, shard)
    else if (hasOutlivedOthers(state, kind, shard, suspicion)) forgetSlowDeaths(kind, shard, suspicion)
  }
  for (const [shard, untilMillis] of kind.heldBack) if (nowMillis >= untilMillis) release(kind, shard)

  // The shards that no host reports have died with the previous coordinator. The hosts must hear of that before they start.
  const freeAtMillis = state.unreportedAreFreeAtMillis
  if (kind.succession !== "open" || nowMillis < freeAtMillis - noticeMillis(state)) return
  kind.succession = "counted"
  if (nowMillis < freeAtMillis && state.outageEndsAtMillis === undefined) countUnreported(step, kind, freeAtMillis)
}

const hasOutlivedOthers = (state: CoordinatorState, kind: KindState, shard: number, suspicion: Suspicion): boolean => {
  const { othersDiedAtMillis } = suspicion
  if (othersDiedAtMillis === undefined) return false
  const seenAtMillis = ownerOfShard(kind, shard)?.seenAtMillis ?? -Infinity
  return kind.heldBack.has(shard) || seenAtMillis > othersDiedAtMillis + noticeMillis(state)
}

/** Within this time, each host renews once. */
const noticeMillis = ({ timing }: CoordinatorState): number => 1.5 * timing.intervalMillis

/** How long an unreported shard had been with its owner, as far as anybody has told. */
const unreportedLife = ({ record }: CoordinatorState, kind: KindState, shard: number): number => {
  const told = kind.suspects.get(shard)?.earlierLifeMillis
  if (record.loss?.wasSettled === true) return Math.max(probationMillis, told ?? lifeMillisMax)
  return told ?? (record.loss === undefined ? lifeMillisMax : 0)
}

const unreportedShards = ({ heldBack, survived, tokens }: KindState): ReadonlyArray<number> =>
  [...tokens.keys()].filter((shard) => tokens[shard] === 0 && !heldBack.has(shard) && !survived.has(shard))

const countUnreported = (step: CoordinatorStep, kind: KindState, freeAtMillis: number): void => {
  const lives = new Map(unreportedShards(kind).map((shard) => [shard, unreportedLife(step.state, kind, shard)]))
  countDeath(step, kind, lives, { diedAtMillis: -Infinity, freeAtMillis })
}

/** All earlier runs have been accounted for, so it is now known whether an owner has died. */
export const settleSuccession = (step: CoordinatorStep, kind: KindState): void => {
  const { nowMillis, state } = step
  const { loss } = state.record
  const untilMillis = state.unreportedAreFreeAtMillis
  for (const [shard, endMillis] of kind.heldBack) kind.heldBack.set(shard, endMillis - (untilMillis - nowMillis))
  if (loss?.wasSettled === false)
    for (const shard of unreportedShards(kind)) kind.quarantined.set(shard, { diedAtMillis: -Infinity, untilMillis })
  if (loss !== undefined && kind.succession === "open") {
    countUnreported(step, kind, nowMillis)
    kind.noticeUntilMillis = nowMillis + state.timing.intervalMillis / 10
    for (const { node } of kind.hosts.values()) want(step, node)
  }
  kind.succession = "counted"
}

/** Whether the shard must wait a moment, until the hosts have its count. It may end this process at once. */
export const awaitsNotice = (kind: KindState, shard: number, nowMillis: number): boolean =>
  nowMillis < (kind.noticeUntilMillis ?? -Infinity) && (kind.suspects.get(shard)?.quick ?? 0) > 0

/** Takes in what a renewal says about deaths: the counts of a predecessor, and that its host has not died after all. */
export const takeDeaths = (step: CoordinatorStep, kind: KindState, host: KindHost, renewal: Renewal): void => {
  const { state } = step
  takeCounts(step, kind, renewal)
  const back = kind.lost.find(({ run }) => run === host.run)
  if (back !== undefined) kind.lost = kind.lost.filter((one) => one !== back)
  for (const shard of back?.shards ?? []) clear(kind, shard)
  // The host has outlived the lease of an earlier coordinator.
  eachToken(renewal.letGo, kind.settings.shards, (shard, token) => {
    if (termOf(token) >= state.term || kind.owners[shard] === host.slot) return
    if (kind.succession !== "counted") kind.survived.add(shard)
    clear(kind, shard)
  })
}

const takeCounts = ({ nowMillis, state }: CoordinatorStep, kind: KindState, renewal: Renewal): void => {
  const { deaths: older = [], table } = renewal
  const freeAtMillis = state.unreportedAreFreeAtMillis
  if (table.version === 0 || table.term === state.term || kind.succession === "counted" || nowMillis >= freeAtMillis)
    return
  kind.succession = "open"
  const told: Suspects = renewal.suspects ?? older.map(([shard, count, held]) => [shard, count, count, held, 0, 0])
  for (const [shard, count, quick, heldMillis, lifeMillis, earlierLifeMillis] of told) {
    const isNews = count > (kind.suspects.get(shard)?.count ?? 0) && !kind.survived.has(shard)
    if (!isNews || shard >= kind.settings.shards) continue
    kind.suspects.set(shard, { count, quick, lifeMillis, earlierLifeMillis, diedAtMillis: -Infinity })
    if (heldMillis > 0 && kind.owners[shard] === -1) hold(kind, shard, freeAtMillis + heldMillis)
  }
}

/** The highest counts that fit a message. A part of the shards with one count could lack the shard that matters. */
const worstSuspects = ({ suspects }: KindState): ReadonlyArray<readonly [number, Suspicion]> => {
  let worst = [...suspects]
  for (let above = 1; worst.length > toldMax; above++) worst = worst.filter(([, { count }]) => count > above)
  return worst
}

/** The counts for a response. A pause counts as over a little early, because the shard may end this process at once. */
export const tellDeaths = (
  { nowMillis, state }: CoordinatorStep,
  kind: KindState,
  host: KindHost
): Pick<Renewal, "deaths" | "suspects"> => {
  const worst = host.slot < toldHostsMax ? worstSuspects(kind) : []
  if (worst.length === 0) return {}
  const suspects: Suspects = worst.map(([shard, { count, lifeMillis, quick }]) => {
    const left = (kind.heldBack.get(shard) ?? -Infinity) - Math.max(nowMillis, unreportedAreFreeAt(state))
    const lived = kind.owners[shard] === -1 ? 0 : lifeOf(kind, shard, nowMillis)
    return [
      shard,
      count,
      quick,
      left > noticeMillis(state) ? Math.round(left) : 0,
      Math.round(lifeMillis),
      Math.round(lived)
    ]
  })
  return { suspects, deaths: suspects.flatMap(([shard, , quick, held]) => (quick > 0 ? [[shard, quick, held]] : [])) }
}

/** Why the shard has no owner, if it is held back. */
export const whyHeldBack = (
  { heldBack, suspects }: KindState,
  shard: number,
  nowMillis: number
): string | undefined => {
  const untilMillis = heldBack.get(shard)
  if (untilMillis === undefined) return undefined
  const seconds = Math.max(0, Math.ceil((untilMillis - nowMillis) / 1000))
  return `it is held back for ${seconds} s more, because ${suspects.get(shard)?.count} owners in a row have died soon after they got it`
}
