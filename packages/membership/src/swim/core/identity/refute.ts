/**
 * How this node reacts to a fact about itself: it refutes a false claim about this process, corrects a fact about an
 * earlier process, or detects a rival.
 */
import { gossip, send } from "../dissemination/outbox.ts"
import { adjustAwareness } from "../health/awareness.ts"
import { allowed } from "../rateWindow.ts"
import { emit, type Source, type Turn } from "../swimState.ts"
import { compareProcesses } from "../table/memberKey.ts"
import type { MemberFact, MemberRecord } from "../table/memberRecord.ts"
import { announceAbove, demandGeneration } from "./announce.ts"
import { onRival, outlive } from "./identity.ts"

/**
 * What to do about a fact:
 *
 * - `answer`: send this node's record to the sender.
 * - `refute`: announce an incarnation above the accused one.
 * - `renew`: take a new generation, because no incarnation outranks a departure.
 * - `outlive`: take a generation above that of a process with this name that has ended.
 * - `rival`: check another process that has announced itself under this name.
 */
export type SelfRow = "nothing" | "answer" | "refute" | "renew" | "outlive" | "rival"

/** The row for a fact about this node, which is not leaving. */
const selfRowFor = (self: MemberRecord, fact: MemberFact): SelfRow => {
  const process = compareProcesses(fact, self)
  if (process < 0) return fact.kind === "alive" && fact.generation === self.generation ? "rival" : "answer"
  if (process > 0) return fromAnother(fact)
  switch (fact.kind) {
    case "left":
      return "renew"
    case "alive":
      return fact.incarnation > self.incarnation ? "refute" : "nothing"
    case "suspect":
    case "dead":
      return fact.incarnation < self.incarnation ? "answer" : "refute"
  }
}

/**
 * The row for a fact about a process that outranks this one. A suspicion needs no reaction, because either a refutation
 * or a death will follow it.
 */
const fromAnother = (fact: MemberFact): SelfRow => {
  switch (fact.kind) {
    case "alive":
      return "rival"
    case "suspect":
      return "nothing"
    case "dead":
    case "left":
      return "outlive"
  }
}

/** Reacts to a fact about this node. A node that is leaving, has left or has lost its name ignores the fact. */
export const aboutSelf = (turn: Turn, fact: MemberFact, source: Source): void => {
  const { state } = turn
  if (state.phase === "joining") return beforeAdmission(turn, fact)
  if (state.phase !== "member") return
  switch (selfRowFor(state.self, fact)) {
    case "nothing":
      return
    case "answer":
      return answer(turn, source)
    case "refute":
      return announceAbove(turn, fact.incarnation) ? refuted(turn, fact, source) : undefined
    case "renew":
      return demandGeneration(turn, state.self.generation + 1) ? refuted(turn, fact, source) : undefined
    case "outlive":
      outlive(turn, fact)
      return answer(turn, source)
    case "rival":
      if (fact.kind === "alive") onRival(turn, fact)
      return answer(turn, source)
  }
}

/** A joining node sends no response until it knows that its name is free. */
const beforeAdmission = (turn: Turn, fact: MemberFact): void => {
  if (compareProcesses(fact, turn.state.self) === 0) {
    if (fact.kind !== "alive") announceAbove(turn, fact.incarnation)
  } else if (fact.kind === "alive") onRival(turn, fact)
  else if (fact.kind !== "suspect") outlive(turn, fact)
}

const refuted = (turn: Turn, fact: MemberFact, source: Source): void => {
  turn.state.counters.refutations += 1
  if (fact.kind === "suspect" || fact.kind === "dead") adjustAwareness(turn, 1)
  emit(turn, { _tag: "Refuted", accusation: fact.kind === "alive" ? undefined : fact })
  sendFact(turn, source)
}

/** Sends this node's record to the sender of an outdated fact, at most once a second. */
const answer = (turn: Turn, source: Source): void => {
  if (allowed(turn.state.dissemination.introductionWindow, source.from, 1, turn.nowMillis)) sendFact(turn, source)
}

const sendFact = (turn: Turn, { address, from, via }: Source): void => {
  if (address !== undefined && via === "packet") send(turn, { id: from, address }, gossip, turn.state.self)
}
