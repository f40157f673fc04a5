/**
 * The failure detector. It runs one probe at a time: a direct ping, then indirect pings through helpers and a stream in
 * parallel, then a verdict. It never blocks incoming messages.
 *
 * The period and the timeout both grow with the local health score (Lifeguard). A helper sends a nack at 0.8 of the
 * remaining time, so that a healthy prober receives it before its round ends, and does not blame itself for a member
 * that really is dead.
 */
import { send } from "../dissemination/outbox.ts"
import { adjustAwareness } from "../health/awareness.ts"
import { noteOutcome } from "../health/isolation.ts"
import { merge } from "../merging/merge.ts"
import { type Ack, instanceHash, type Nack, type NotMe, type PingTarget } from "../messages.ts"
import { onBeat } from "../schedule.ts"
import { emit, nextSeq, type SwimState, type Step } from "../swimState.ts"
import { compareViews } from "../sync/comparison.ts"
import { compareProcesses, isPresent } from "../table/memberKey.ts"
import { capability, type Evidence, type MemberRecord } from "../table/memberRecord.ts"
import { pickAlive, recordAt, reportedAs } from "../table/memberTable.ts"
import { nextInOrder } from "./probeOrder.ts"
import type { ProbeRound } from "./probingState.ts"

/** After this many consecutive rounds with an ack only over a stream, UDP counts as blocked. One lost ping is normal. */
const streamOnlyRounds = 3

/** How often a blocked member is reported, in ms. */
const blockedReportMillis = 60_000

/** The minimum time that is reserved for a helper's response to arrive. A long round reserves 5% of its duration. */
const slackMillisMin = 20

/** Advances the probe: starts a round, asks the helpers, or ends the round as failed. */
export const onProbeDue = (step: Step): void => {
  const { round } = step.state.probing
  if (round === undefined) startRound(step)
  else if (round.stage === "direct") askHelpers(step, round)
  else fail(step, round)
}

/** Identifies a record's process as the target of a ping. */
export const targetOf = ({ generation, id, instance }: MemberRecord): PingTarget => ({
  id,
  generation,
  instanceHash: instanceHash(instance)
})

/** Whether a ping is meant for this very process. */
export const isMe = ({ self }: Pick<SwimState, "self">, target: PingTarget): boolean =>
  target.id === self.id && target.generation === self.generation && target.instanceHash === instanceHash(self.instance)

/** Pings a process. The ping carries a short form of this node's key. */
export const sendPing = (step: Step, seq: number, target: PingTarget, address: string): void => {
  const { generation, incarnation, instance } = step.state.self
  send(
    step,
    { id: target.id, address },
    {
      _tag: "Ping",
      seq,
      target,
      sender: { generation, instanceHash: instanceHash(instance), incarnation }
    }
  )
}

const startRound = (step: Step): void => {
  const { nowMillis, random, state } = step
  const { due, options, selfSlot, table } = state
  const scale = state.health.awareness + 1
  due.probe = onBeat(options, nowMillis + options.probeIntervalMillis * scale)
  if (state.phase !== "member" || table.present < 2) return
  const slot = nextInOrder(
    state.probing.order,
    table.records.length,
    random,
    (candidate) => candidate !== selfSlot && isProbed(state, candidate)
  )
  const record = slot === undefined ? undefined : recordAt(table, slot)
  if (slot === undefined || record === undefined) return
  state.counters.probes += 1
  state.probing.round = {
    slot,
    record,
    incarnation: table.problems.get(slot)?.fact.incarnation ?? record.incarnation,
    seq: nextSeq(state),
    startedAtMillis: nowMillis,
    deadlineMillis: due.probe,
    stage: "direct",
    cause: "silence",
    helpers: [],
    nackedBy: [],
    stream: false,
    stalled: false
  }
  due.probe = nowMillis + options.probeTimeoutMillis * scale
  sendPing(step, state.probing.round.seq, targetOf(record), record.address)
}

const isProbed = ({ table }: SwimState, slot: number): boolean =>
  isPresent(reportedAs(table, slot)) && recordAt(table, slot) !== undefined

const askHelpers = (step: Step, round: ProbeRound): void => {
  const { nowMillis, random, state } = step
  const { due, options } = state
  round.stage = "indirect"
  due.probe = round.deadlineMillis
  const leftMillis = round.deadlineMillis - nowMillis
  const slackMillis = Math.max(slackMillisMin, 0.05 * (round.deadlineMillis - round.startedAtMillis))
  const target = targetOf(round.record)
  const budgetMillis = Math.max(0, Math.floor(leftMillis - slackMillis))
  round.helpers = pickAlive(state, options.helpers, random, ({ id }) => id !== round.record.id)
  for (const { address, id } of round.helpers) {
    state.counters.indirectProbes += 1
    send(
      step,
      { id, address },
      {
        _tag: "PingReq",
        seq: round.seq,
        target,
        address: round.record.address,
        incarnation: round.incarnation,
        budgetMillis
      }
    )
  }
  if (!options.streamPings || (round.record.capabilities & capability.streamPing) === 0) return
  round.stream = true
  const { seq } = round
  step.effects.push({
    _tag: "StreamPing",
    seq,
    address: round.record.address,
    target,
    timeoutMillis: leftMillis
  })
}

/** If a packet to the target could not be sent, asks the helpers without waiting for the timeout. */
export const onSendFailed = (step: Step, address: string): void => {
  const { round } = step.state.probing
  if (round?.stage !== "direct" || round.record.address !== address) return
  round.cause = "unreachable"
  askHelpers(step, round)
}

/** The sender of a response. `sealed` is true if the packet was authenticated, which proves `from`. */
export interface Answerer {
  readonly address: string
  readonly from: string
  readonly sealed: boolean
}

/** Whether this member sent a response: by its id if the packet was authenticated, and otherwise by its address. */
export const isFrom = (member: Pick<MemberRecord, "id" | "address">, { address, from, sealed }: Answerer): boolean =>
  sealed ? member.id === from : member.address === address

/** Whether a response comes from the round's target or one of its helpers. */
const isExpected = (round: ProbeRound, sender: Answerer): boolean =>
  [round.record, ...round.helpers].some((record) => isFrom(record, sender))

/** Applies an `Ack` or `NotMe` to the current round. Returns false if it does not belong to that round. */
export const onAnswer = (step: Step, message: Ack | NotMe, sender: Answerer): boolean => {
  const { round } = step.state.probing
  if (round?.seq !== message.seq) return false
  // The process that now has the target's address has another id, so it is recognised by that address.
  if (message._tag === "NotMe") {
    if (!isExpected(round, sender) && sender.address !== round.record.address) return false
    notMe(step, round)
    return true
  }
  if (message.target.id !== round.record.id || !isExpected(round, sender)) return false
  const isSame =
    message.target.generation === round.record.generation &&
    message.target.instanceHash === instanceHash(round.record.instance)
  if (!isSame) return false
  if (isFrom(round.record, sender)) noteRoundTrip(step, round)
  compareViews(step, message.view, round.record.address)
  succeed(step, round)
  return true
}

const noteRoundTrip = (step: Step, { record, slot, stalled, startedAtMillis }: ProbeRound): void => {
  if (stalled || step.state.health.stall !== undefined) return
  // The member's departure may have arrived in the same packet as its ack.
  if (!isPresent(reportedAs(step.state.table, slot))) return
  emit(step, { _tag: "RoundTrip", id: record.id, millis: step.nowMillis - startedAtMillis })
}

/** Records a helper's nack. Whatever its reason, a nack proves that this node can hear the helper. */
export const onNack = (step: Step, { seq }: Nack, from: string): void => {
  const { round } = step.state.probing
  if (round?.seq !== seq || !round.helpers.some(({ id }) => id === from) || round.nackedBy.includes(from)) {
    step.state.counters.strayAnswers += 1
  } else round.nackedBy.push(from)
}

/** Applies the outcome of the round's ping over a stream. */
export const onStreamAnswer = (step: Step, seq: number, answer: "ack" | "not_me" | "silence"): void => {
  const { round } = step.state.probing
  if (round?.seq !== seq || answer === "silence") return
  if (answer === "not_me") return notMe(step, round)
  noteStreamOnly(step, round)
  succeed(step, round, false)
}

const succeed = (step: Step, round: ProbeRound, byPacket = true): void => {
  if (byPacket) step.state.probing.streamOnly.delete(round.slot)
  adjustAwareness(step, -1)
  endRound(step, round)
  noteOutcome(step, { slot: round.slot, failed: false, expected: 0, nacks: 0 })
}

const noteStreamOnly = (step: Step, { record, slot }: ProbeRound): void => {
  const { nowMillis, state } = step
  const seen = state.probing.streamOnly.get(slot) ?? { rounds: 0, reportedAtMillis: -Infinity }
  seen.rounds += 1
  state.probing.streamOnly.set(slot, seen)
  if (seen.rounds < streamOnlyRounds || nowMillis - seen.reportedAtMillis < blockedReportMillis) return
  seen.reportedAtMillis = nowMillis
  emit(step, { _tag: "UdpBlocked", id: record.id, address: record.address })
}

/**
 * Ends a round because another process has the target's address. If that is a newer process of the same member, its
 * record came with the response, and `accuse` does nothing.
 */
const notMe = (step: Step, round: ProbeRound): void => {
  step.state.counters.wrongTargets += 1
  round.cause = "not_me"
  endRound(step, round)
  accuse(step, round)
}

const fail = (step: Step, round: ProbeRound): void => {
  const { state } = step
  state.counters.probesFailed += 1
  endRound(step, round)
  const expected = round.helpers.length
  const nacks = round.nackedBy.length
  const missing = expected - nacks
  state.counters.nacksMissing += missing
  // Without helpers, only a member's first failure counts. Otherwise a dead peer would slow a cluster of two for ever.
  const isFirst = reportedAs(state.table, round.slot) === "alive"
  adjustAwareness(step, expected > 0 ? missing : Number(isFirst))
  noteOutcome(step, { slot: round.slot, failed: true, expected, nacks })
  accuse(step, round)
}

/** The next round starts a period after this one did. */
const endRound = ({ nowMillis, state }: Step, round: ProbeRound): void => {
  state.probing.round = undefined
  state.due.probe = Math.max(nowMillis, round.deadlineMillis)
}

const accuse = (step: Step, round: ProbeRound): void => {
  const { state } = step
  const { generation, id, instance } = round.record
  const current = recordAt(state.table, round.slot)
  if (current?.id !== id || compareProcesses(current, round.record) !== 0) return
  const evidence: Evidence = {
    cause: round.cause,
    helpers: round.helpers.length,
    nacks: round.nackedBy.length,
    stream: round.stream,
    confirmations: 0
  }
  const accusation = {
    kind: "suspect",
    id,
    generation,
    instance,
    incarnation: round.incarnation,
    by: state.self.id,
    evidence
  } as const
  merge(step, accusation, { via: "self", from: state.self.id, address: undefined, ageMillis: 0 })
}
