/** The gossip tick. Queued items go to a few random members, including recently dead ones so that they can refute. */
import type { SwimState, Step } from "../swimState.ts"
import { pickSlots, recordAt } from "../table/memberTable.ts"
import { gossip, scheduleGossip, send } from "./outbox.ts"

/** Sends queued items to a few members. */
export const onGossipDue = (step: Step): void => {
  const { nowMillis, random, state } = step
  state.due.gossip = Infinity
  const { options, table } = state
  const { queue } = state.dissemination
  if (queue.entries.size === 0) return
  const slots = pickSlots(table, options.gossipFanout, random, (slot) => isGossipTarget(state, slot, nowMillis))
  // No tick is needed while there is no receiver: the next member that joins queues a fact, which schedules one.
  if (slots.length === 0) return
  for (const slot of slots) {
    const to = recordAt(table, slot)
    if (to !== undefined && queue.entries.size > 0) send(step, to, gossip)
  }
  scheduleGossip(step)
}

const isGossipTarget = ({ options, selfSlot, table }: SwimState, slot: number, nowMillis: number): boolean => {
  if (slot === selfSlot || recordAt(table, slot) === undefined) return false
  const problem = table.problems.get(slot)
  if (problem === undefined || problem.fact.kind === "suspect") return true
  return problem.fact.kind === "dead" && nowMillis - problem.sinceMillis < options.gossipToTheDeadMillis
}
