import type { SwimState, Turn } from "../swimState.ts"
/** The gossip tick. Queued items go to a few random members, including recently dead ones so that they can refute. */
import { pickSlots, recordAt } from "../table/memberTable.ts"
import { gossip, scheduleGossip, send } from "./outbox.ts"

/** Writes to a few members while there is something to tell. */
export const onGossipDue = (turn: Turn): void => {
  const { nowMillis, random, state } = turn
  state.due.gossip = Infinity
  const { options, queue, table } = state
  if (queue.entries.size === 0) return
  const slots = pickSlots(table, options.gossipFanout, random, (slot) => isTold(state, slot, nowMillis))
  // Whoever comes is news, which sets the next tick.
  if (slots.length === 0) return
  for (const slot of slots) {
    const to = recordAt(table, slot)
    if (to !== undefined && queue.entries.size > 0) send(turn, to, gossip)
  }
  scheduleGossip(turn)
}

const isTold = ({ options, selfSlot, table }: SwimState, slot: number, nowMillis: number): boolean => {
  if (slot === selfSlot || recordAt(table, slot) === undefined) return false
  const trouble = table.troubles.get(slot)
  if (trouble === undefined || trouble.fact.kind === "suspect") return true
  return trouble.fact.kind === "dead" && nowMillis - trouble.sinceMillis < options.gossipToTheDeadMillis
}
