/**
 * Leaving gracefully: `left` is gossiped before everything else, and the node responds to pings until `left` has been
 * sent often enough.
 */
import { isQueued } from "../dissemination/gossipQueue.ts"
import { gossip, send, spread } from "../dissemination/outbox.ts"
import { merge } from "../merging/merge.ts"
import { emit, type Step } from "../swimState.ts"
import { dropExchanges } from "../sync/exchanges.ts"
import type { Departure } from "../table/memberRecord.ts"
import { pickAlive, reportedAs, slotOf } from "../table/memberTable.ts"

/** How many members are sent the departure immediately, before the first gossip tick. */
const directRecipients = 3

/** How often the node checks whether its departure is still queued. */
const pollMillis = 50

/** Starts to leave the cluster. From now on, this node refutes no accusation. */
export const leave = (step: Step): void => {
  const { nowMillis, random, state } = step
  if (state.phase !== "member" && state.phase !== "joining") return
  const { generation, id, incarnation, instance } = state.self
  const departure: Departure = { kind: "left", id, generation, instance, incarnation, by: id }
  state.phase = "leaving"
  state.probing.round = undefined
  state.identity.check = undefined
  state.due.check = Infinity
  const isJoining =
    !state.joining.isAnswered && [...state.sync.exchanges.values()].some(({ reason }) => reason === "join")
  dropExchanges(state)
  if (isJoining) emit(step, { _tag: "JoinFailed", reason: "no_answer", detail: "this node is leaving" })
  state.leaving.isGossiped = false
  state.leaving.endsAtMillis = nowMillis + state.options.leaveTimeoutMillis
  state.due.leave = nowMillis + pollMillis
  if (state.table.present === 1) return
  spread(step, departure)
  for (const to of pickAlive(state, directRecipients, random)) send(step, to, gossip, departure)
}

/**
 * Waits until the departure has been sent often enough, or the leave times out. Then waits `leavePropagateMillis` for
 * the news to spread, and reports `Departed`.
 */
export const onLeaveDue = (step: Step): void => {
  const { nowMillis, state } = step
  const isOver = state.table.present === 1 || nowMillis >= state.leaving.endsAtMillis
  if (state.leaving.isGossiped) {
    state.phase = "left"
    state.due.leave = Infinity
    return emit(step, { _tag: "Departed" })
  }
  if (!isOver && isQueued(state.dissemination.queue, state.self.id)) {
    state.due.leave = Math.min(nowMillis + pollMillis, state.leaving.endsAtMillis)
    return
  }
  state.leaving.isGossiped = true
  state.due.leave = nowMillis + (state.table.present === 1 ? 0 : state.options.leavePropagateMillis)
}

/** Declares that a dead member has left. If the member is in fact alive, it comes back with a new generation. */
export const forceLeave = (step: Step, id: string): void => {
  const { self, table } = step.state
  const slot = slotOf(table, id)
  const fact = slot === undefined ? undefined : table.problems.get(slot)?.fact
  if (slot === undefined || fact === undefined || (reportedAs(table, slot) ?? fact.kind) !== "dead") return
  const { generation, incarnation, instance } = fact
  merge(
    step,
    { kind: "left", id, generation, instance, incarnation, by: self.id },
    { via: "self", from: self.id, address: undefined, ageMillis: 0 }
  )
}
