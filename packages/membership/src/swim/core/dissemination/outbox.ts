/** Assembles packets: the message, the fact that its receiver needs most, and as much gossip as fits. */
import type { Gossip, GossipItem, PacketMessage } from "../messages.ts"
import type { SwimState, Step } from "../swimState.ts"
import type { MemberFact } from "../table/memberRecord.ts"
import { slotOf } from "../table/memberTable.ts"
import { enqueueFact, takeItems, transmitLimit } from "./gossipQueue.ts"

/** Where a packet goes. */
export interface Receiver {
  /** Undefined when only the address is known. */
  readonly id: string | undefined
  readonly address: string
}

/** The message of a packet that carries only gossip. */
export const gossip: Gossip = { _tag: "Gossip" }

/**
 * Sends a message with as much gossip as fits, starting with `lead`. Without `lead`, a suspect or dead receiver first
 * gets its own accusation, so that it can refute at once (Lifeguard's buddy system). Neither counts as a transmit.
 */
export const send = (step: Step, to: Receiver, message: PacketMessage, lead?: MemberFact): void => {
  const { state } = step
  const items: Array<GossipItem> = []
  const ahead = lead ?? accusationOf(state, to.id)
  let budget = state.options.packetBytesMax - state.sizes.message(message)
  if (ahead !== undefined) {
    const bytes = state.sizes.item(ahead)
    if (bytes <= budget) {
      items.push(ahead)
      budget -= bytes
    } else state.counters.itemsTooLarge += 1
  }
  if (state.dissemination.queue.entries.size > 0 && (state.phase === "member" || state.phase === "leaving")) {
    const limit = transmitLimit(state.options.retransmitMult, state.table.present)
    items.push(...takeItems(state.dissemination.queue, budget, limit, ahead?.id))
  }
  step.effects.push({ _tag: "Send", address: to.address, to: to.id, message, gossip: items })
}

/** Queues a fact for gossip. Departures and facts about this node have priority. */
export const spread = (step: Step, fact: MemberFact): void => {
  const { state } = step
  const bytes = state.sizes.item(fact)
  if (bytes > itemBytesMax(state)) {
    state.counters.itemsTooLarge += 1
    return
  }
  enqueueFact(state.dissemination.queue, fact, bytes, fact.kind === "left" || fact.id === state.self.id)
  scheduleGossip(step)
}

/** The largest item that a packet can carry, in bytes. */
export const itemBytesMax = ({ options, sizes }: SwimState): number => options.packetBytesMax - sizes.message(gossip)

/** Schedules the next gossip tick, unless one is scheduled or the queue is empty. */
export const scheduleGossip = ({ nowMillis, state }: Step): void => {
  const { due, options, phase } = state
  const { queue, tickOffsetMillis } = state.dissemination
  if (due.gossip !== Infinity || queue.entries.size === 0 || (phase !== "member" && phase !== "leaving")) return
  const period = options.gossipIntervalMillis
  due.gossip = nowMillis + period - ((nowMillis + tickOffsetMillis) % period)
}

const accusationOf = ({ table }: SwimState, id: string | undefined): MemberFact | undefined => {
  if (id === undefined || table.problems.size === 0) return undefined
  const slot = slotOf(table, id)
  const fact = slot === undefined ? undefined : table.problems.get(slot)?.fact
  return fact !== undefined && fact.kind !== "left" ? fact : undefined
}
