/**
 * Indirect pings on behalf of other members. An ack is forwarded immediately, and a nack is sent while the requester is
 * still waiting.
 */
import { send } from "../dissemination/outbox.ts"
import type { Ack, NotMe, PingReq } from "../messages.ts"
import { allowed } from "../rateWindow.ts"
import { nextSeq, type SwimState, type Step } from "../swimState.ts"
import { viewHash } from "../sync/comparison.ts"
import { slotOf } from "../table/memberTable.ts"
import { type Answerer, isFrom, isMe, sendPing } from "./probe.ts"
import type { Relay } from "./probingState.ts"

/**
 * The share of the requester's time after which a nack is sent. memberlist waits for all of it, so its nack arrives too
 * late.
 */
const nackShare = 0.8

/** Maximum number of indirect pings in progress. */
const relaysMax = 256

/** Maximum number of indirect pings in progress for one requester. */
const relaysPerRequesterMax = 32

/** The longest round of an unhealthy node. No relay lasts longer, whatever time the requester asks for. */
const longestRoundMillis = ({ options }: SwimState): number => options.awarenessMax * options.probeIntervalMillis

type Requester = Pick<Answerer, "address" | "from">

/** Pings the target for the sender, or responds with a nack if the sender is over its limits. */
export const onPingReq = (step: Step, message: PingReq, sender: Requester): void => {
  const { nowMillis, state } = step
  const origin = { id: sender.from, address: sender.address }
  if (isMe(state, message.target)) {
    const { seq, target } = message
    return send(step, origin, { _tag: "Ack", seq, target, wantsRecord: false, view: viewHash(state) })
  }
  if (
    !hasRoomFor(state, sender) ||
    !allowed(state.probing.relayWindow, sender.from, state.options.pingReqsPerSecond, nowMillis)
  ) {
    state.counters.pingReqsRefused += 1
    return send(step, origin, { _tag: "Nack", seq: message.seq, reason: "rate_limited" })
  }
  const budgetMillis = Math.min(message.budgetMillis, longestRoundMillis(state))
  const relay: Relay = {
    seq: nextSeq(state),
    origin: sender.from,
    originAddress: sender.address,
    originSeq: message.seq,
    target: message.target,
    address: message.address,
    incarnation: message.incarnation,
    nackAtMillis: nowMillis + nackShare * budgetMillis,
    endsAtMillis: nowMillis + budgetMillis
  }
  state.probing.relays.set(relay.seq, relay)
  state.due.relays = Math.min(state.due.relays, relay.nackAtMillis)
  sendPing(step, relay.seq, relay.target, message.address)
}

/** A requester is matched by its id or its address, because the id in an unauthenticated packet may be forged. */
const hasRoomFor = ({ probing: { relays } }: SwimState, { address, from }: Requester): boolean => {
  if (relays.size >= relaysMax) return false
  let pending = 0
  for (const { origin, originAddress } of relays.values()) {
    if (origin === from || originAddress === address) pending += 1
  }
  return pending < relaysPerRequesterMax
}

/**
 * Forwards a response to the requester, with the target's record if that is newer than the requester's. Returns false
 * if the response belongs to no relay.
 */
export const onRelayAnswer = (step: Step, message: Ack | NotMe, sender: Answerer): boolean => {
  const { state } = step
  const relay = state.probing.relays.get(message.seq)
  if (relay === undefined || !isFromTarget(relay, message, sender)) return false
  state.probing.relays.delete(relay.seq)
  const slot = slotOf(state.table, relay.target.id)
  const record = slot === undefined ? undefined : state.table.records[slot]
  const isNewer =
    record !== undefined && (record.generation > relay.target.generation || record.incarnation > relay.incarnation)
  send(
    step,
    { id: relay.origin, address: relay.originAddress },
    message._tag === "Ack"
      ? { ...message, seq: relay.originSeq, wantsRecord: false }
      : { ...message, seq: relay.originSeq },
    isNewer ? record : undefined
  )
  return true
}

/** Whether the pinged process sent the response. A `NotMe` also counts from any other process at the pinged address. */
const isFromTarget = ({ address, target }: Relay, message: Ack | NotMe, sender: Answerer): boolean => {
  const isOwn = isFrom({ id: target.id, address }, sender)
  if (message._tag === "NotMe") return isOwn || sender.address === address
  return (
    isOwn &&
    message.target.id === target.id &&
    message.target.generation === target.generation &&
    message.target.instanceHash === target.instanceHash
  )
}

/** Sends the nacks that are due, and removes the relays that have expired. */
export const onRelaysDue = (step: Step): void => {
  const { nowMillis, state } = step
  state.due.relays = Infinity
  for (const relay of state.probing.relays.values()) {
    if (nowMillis >= relay.endsAtMillis) state.probing.relays.delete(relay.seq)
    if (nowMillis >= relay.nackAtMillis) {
      relay.nackAtMillis = Infinity
      const { origin, originAddress, originSeq } = relay
      send(step, { id: origin, address: originAddress }, { _tag: "Nack", seq: originSeq, reason: "no_answer" })
    }
    if (nowMillis < relay.endsAtMillis) {
      state.due.relays = Math.min(state.due.relays, relay.nackAtMillis, relay.endsAtMillis)
    }
  }
}
