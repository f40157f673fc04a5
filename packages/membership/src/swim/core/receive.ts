/** Handles packets. Piggybacked facts are applied first, so that the response reflects them. */
import { gossip, send } from "./dissemination/outbox.ts"
import { onUserEvent } from "./dissemination/userEvents.ts"
import { merge } from "./merging/merge.ts"
import { instanceHash, type Ack, type NotMe, type Ping } from "./messages.ts"
import { isMe, onAnswer, onNack } from "./probing/probe.ts"
import { onPingReq, onRelayAnswer } from "./probing/relay.ts"
import { allowed } from "./rateWindow.ts"
import type { Source, SwimEvent, SwimState, Step } from "./swimState.ts"
import { viewHash } from "./sync/comparison.ts"
import { compareProcesses } from "./table/memberKey.ts"
import { slotOf } from "./table/memberTable.ts"

type Received = Extract<SwimEvent, { _tag: "Received" }>

/** Takes a packet in. A node that is gone, or without a name, hears nothing. */
export const onReceived = (step: Step, packet: Received): void => {
  const { state } = step
  if (state.phase === "left" || state.phase === "superseded") {
    state.counters.inboundIgnored += 1
    return
  }
  const source: Source = { via: "packet", from: packet.from, address: packet.address, ageMillis: 0 }
  for (const item of packet.gossip) {
    if (item.kind === "user") onUserEvent(step, item)
    else merge(step, item, source)
  }
  const { message } = packet
  switch (message._tag) {
    case "Ping":
      return onPing(step, message, packet)
    case "PingReq":
      return onPingReq(step, message, packet)
    case "Ack":
      if (message.wantsRecord) introduce(step, packet)
      return answered(step, message, packet)
    case "NotMe":
      return answered(step, message, packet)
    case "Nack":
      return onNack(step, message, packet.from)
    case "Gossip":
      return
  }
}

const onPing = (step: Step, { sender, seq, target }: Ping, { address, from }: Received): void => {
  const { state } = step
  const to = { id: from, address }
  if (!isMe(state, target)) {
    const { generation, id } = state.self
    return send(step, to, { _tag: "NotMe", seq, id, generation }, state.self)
  }
  send(step, to, {
    _tag: "Ack",
    seq,
    target,
    wantsRecord: !isKnown(state, from, sender),
    view: viewHash(state)
  })
}

/** Whether this node holds the sender's newest record, or one that is newer than the sender says. */
const isKnown = ({ table }: SwimState, id: string, sender: Ping["sender"]): boolean => {
  const slot = slotOf(table, id)
  const record = slot === undefined ? undefined : table.records[slot]
  if (slot === undefined || record === undefined) return false
  const doubt = table.problems.get(slot)?.fact
  if (doubt !== undefined && compareProcesses(record, doubt) < 0) return false
  if (record.generation !== sender.generation) return record.generation > sender.generation
  return instanceHash(record.instance) !== sender.instanceHash || record.incarnation >= sender.incarnation
}

/** Sends this node's record to a member that does not know it, once a second. */
const introduce = (step: Step, { address, from }: Received): void => {
  const { state } = step
  if (state.phase === "member" && allowed(state.dissemination.introductionWindow, from, 1, step.nowMillis)) {
    send(step, { id: from, address }, gossip, state.self)
  }
}

const answered = (step: Step, message: Ack | NotMe, packet: Received): void => {
  if (!onAnswer(step, message, packet) && !onRelayAnswer(step, message, packet)) step.state.counters.strayAnswers += 1
}
