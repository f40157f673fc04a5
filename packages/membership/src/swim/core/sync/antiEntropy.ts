/** Push/pull: two nodes compare views over a stream and exchange what differs, which repairs whatever gossip lost. */
import { onJoinAnswered, onJoinUnanswered } from "../joining/admission.ts"
import { type SeedFailure, seedFailure } from "../joining/seedFailure.ts"
import { merge } from "../merging/merge.ts"
import { bucketsMax, type SyncEntry, type SyncRefused, type SyncRequest } from "../messages.ts"
import { pushPullScale } from "../options.ts"
import { jittered, syncSoon } from "../schedule.ts"
import type { Source, SwimEvent, SwimState, Step } from "../swimState.ts"
import { hasRoomFor, syncRefusal } from "../table/eligibility.ts"
import { compareKeys } from "../table/memberKey.ts"
import { keyAt, pickAlive, slotOf } from "../table/memberTable.ts"
import { answerTo, openSync, pushBack } from "./exchanges.ts"
import type { Exchange } from "./syncState.ts"

/**
 * Opens the periodic exchange with a random alive member. The first exchanges after a join come early. When many nodes
 * join at once, each learns only some of the others from its seed, and so has few members to gossip with.
 */
export const onSyncDue = (step: Step): void => {
  const { nowMillis, random, state } = step
  const { options, table } = state
  const periodMillis = options.pushPullIntervalMillis * pushPullScale(table.present)
  state.due.sync = nowMillis + jittered(Math.min(periodMillis, state.sync.earlyIntervalMillis), random)
  state.sync.earlyIntervalMillis =
    state.sync.earlyIntervalMillis < periodMillis ? 2 * state.sync.earlyIntervalMillis : Infinity
  if (state.phase !== "member") return
  const [peer] = pickAlive(state, 1, random)
  if (peer !== undefined) openSync(step, peer.address, "periodic")
}

/** Responds to another node's request with the entries that differ, or with a refusal. */
export const onSyncRequested = (step: Step, exchange: number, request: SyncRequest): void => {
  const { nowMillis, state } = step
  const refused = refusalOf(state, request)
  if (refused !== undefined) {
    state.counters.syncsRefused += 1
    step.effects.push({ _tag: "AnswerSync", exchange, answer: { _tag: "SyncRefused", reason: refused } })
    return
  }
  if (!request.joining) merge(step, request.sender, fromSync(request.sender.id, 0))
  const answer = answerTo(state, request.salt, usable(request.buckets), nowMillis)
  step.effects.push({ _tag: "AnswerSync", exchange, answer: { _tag: "SyncAnswer", ...answer } })
}

/** Merges a part of a response or of a closing push. After a response's last part, pushes this node's newer facts. */
export const onSyncEntries = (step: Step, event: Extract<SwimEvent, { _tag: "SyncEntries" }>): void => {
  const { state } = step
  if (state.phase === "left" || state.phase === "superseded") {
    state.counters.inboundIgnored += 1
    return
  }
  const exchange = event.exchange === undefined ? undefined : state.sync.exchanges.get(event.exchange)
  if (event.exchange !== undefined && exchange === undefined) {
    state.counters.strayAnswers += 1
    return
  }
  const isCommon = exchange?.reason === "join" && state.phase === "joining"
  for (const entry of event.entries) {
    takeEntry(step, entry, event.from, isCommon)
    if (exchange !== undefined) noteBetter(state, exchange, entry)
  }
  if (event.last && exchange !== undefined && event.exchange !== undefined) {
    onAnswered(step, event.exchange, exchange, event)
  }
}

const onAnswered = (
  step: Step,
  id: number,
  exchange: Exchange,
  { differing, from }: Pick<Extract<SwimEvent, { _tag: "SyncEntries" }>, "differing" | "from">
): void => {
  const { address, reason } = exchange
  if (reason === "seed" || reason === "join") step.state.sync.seedIds.set(address, from)
  if (reason === "seed" || reason === "heal") syncSoon(step)
  if (reason === "stall") endStallSync(step)
  if (reason === "join") onJoinAnswered(step, id, exchange)
  else pushBack(step, id, exchange, differing)
}

/** Ends an exchange that this node opened and that has failed. */
export const onSyncFailed = (step: Step, id: number, failure: SeedFailure): void => {
  const { state } = step
  const exchange = state.sync.exchanges.get(id)
  if (exchange === undefined) return
  state.sync.exchanges.delete(id)
  state.counters.syncsFailed += 1
  if (exchange.reason === "stall") endStallSync(step)
  if (exchange.reason === "join") onJoinUnanswered(step, failure)
}

/** Fails the exchanges whose outcome the shell has not reported in time. */
export const onExchangesDue = (step: Step): void => {
  const { nowMillis, state } = step
  state.due.exchanges = Infinity
  for (const [id, { address, endsAtMillis }] of state.sync.exchanges) {
    if (endsAtMillis <= nowMillis) onSyncFailed(step, id, seedFailure(`no answer from ${address}`))
    else state.due.exchanges = Math.min(state.due.exchanges, endsAtMillis)
  }
}

/** Why this node refuses a push/pull with the sender. */
const refusalOf = (state: SwimState, { sender }: SyncRequest): SyncRefused["reason"] | undefined => {
  if (state.phase !== "member" && state.phase !== "joining") return "not_a_member"
  if (!hasRoomFor(state, sender.id)) return "full"
  return syncRefusal(state, sender)?.reason
}

/** A digest with an invalid number of buckets counts as a request for all entries. */
const usable = (buckets: ReadonlyArray<number>): ReadonlyArray<number> =>
  buckets.length <= bucketsMax && Number.isInteger(Math.log2(buckets.length)) ? buckets : []

const fromSync = (from: string, ageMillis: number, isCommon = false): Source => ({
  via: "sync",
  from,
  address: undefined,
  ageMillis,
  isCommon
})

/** Merges the announcement first, so that an accusation is not stored as a rumour. Ignores an expired tombstone. */
const takeEntry = (step: Step, { ageMillis, doubt, record }: SyncEntry, from: string, isCommon: boolean): void => {
  if (record !== undefined) merge(step, record, fromSync(from, 0, isCommon))
  if (doubt === undefined || ageMillis >= step.state.options.tombstoneTtlMillis) return
  merge(step, doubt, fromSync(from, doubt.kind === "suspect" ? 0 : ageMillis, isCommon))
}

const noteBetter = (state: SwimState, exchange: Exchange, { doubt, record }: SyncEntry): void => {
  const theirs = doubt ?? record
  const slot = theirs === undefined ? undefined : slotOf(state.table, theirs.id)
  const ours = slot === undefined ? undefined : keyAt(state.table, slot)
  if (theirs === undefined || slot === undefined || ours === undefined) return
  exchange.seen.add(slot)
  if (compareKeys(ours, theirs) > 0) exchange.better.add(slot)
}

const endStallSync = ({ nowMillis, state }: Step): void => {
  state.health.verdictsHeldUntilMillis = nowMillis
  if (state.table.suspicions.size > 0) state.due.verdicts = Math.min(state.due.verdicts, nowMillis)
}
