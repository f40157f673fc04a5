/** Responds to outdated gossip with this node's current view. That is how a returning member learns what it must refute. */
import { gossip, send } from "../dissemination/outbox.ts"
import { allowed } from "../rateWindow.ts"
import type { Source, Step } from "../swimState.ts"
import type { MemberFact } from "../table/memberRecord.ts"
import { recordAt, slotOf } from "../table/memberTable.ts"

/**
 * Sends the stored fact to the member that it is about, and for `both` also to the sender. Each member is the subject
 * of at most one echo a second.
 */
export const echo = (step: Step, fact: MemberFact, whom: "both" | "subject", source: Source): void => {
  const { state } = step
  const slot = slotOf(state.table, fact.id)
  const held = slot === undefined ? undefined : (state.table.problems.get(slot)?.fact ?? state.table.records[slot])
  if (slot === undefined || held === undefined || source.via === "self") return
  if (!allowed(state.dissemination.echoWindow, fact.id, 1, step.nowMillis)) {
    state.counters.echoesSuppressed += 1
    return
  }
  state.counters.echoes += 1
  const isFromSubject = source.from === fact.id
  const address = isFromSubject ? source.address : undefined
  sendFact(step, fact.id, address ?? (fact.kind === "alive" ? fact : recordAt(state.table, slot))?.address, held)
  if (whom === "both" && !isFromSubject) sendFact(step, source.from, source.address, held)
}

const sendFact = (step: Step, id: string, address: string | undefined, held: MemberFact): void => {
  if (address !== undefined) send(step, { id, address }, gossip, held)
}
