/**
 * How this node reacts to a fact about itself: it refutes a false claim about this process, corrects a fact about an
 * earlier process, or detects a rival.
 */
import { gossip, send } from "../dissemination/outbox.ts"
import { adjustAwareness } from "../health/awareness.ts"
import { allowed } from "../rateWindow.ts"
import { emit, type Source, type Step } from "../swimState.ts"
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
export const aboutSelf = (step: Step, fact: MemberFact, source: Source): void => {
  const { state } = step
  if (state.phase === "joining") return beforeAdmission(step, fact)
  if (state.phase !== "member") return
  switch (selfRowFor(state.self, fact)) {
    case "nothing":
      return
    case "answer":
      return answer(step, source)
    case "refute":
      return announceAbove(step, fact.incarnation) ? refuted(step, fact, source) : undefined
    case "renew":
      return demandGeneration(step, state.self.generation + 1) ? refuted(step, fact, source) : undefined
    case "outlive":
      outlive(step, fact)
      return answer(step, source)
    case "rival":
      if (fact.kind === "alive") onRival(step, fact)
      return answer(step, source)
  }
}

/** A joining node sends no response until it knows that its name is free. */
const beforeAdmission = (step: Step, fact: MemberFact): void => {
  if (compareProcesses(fact, step.state.self) === 0) {
    if (fact.kind !== "alive") announceAbove(step, fact.incarnation)
  } else if (fact.kind === "alive") onRival(step, fact)
  else if (fact.kind !== "suspect") outlive(step, fact)
}

const refuted = (step: Step, fact: MemberFact, source: Source): void => {
  step.state.counters.refutations += 1
  if (fact.kind === "suspect" || fact.kind === "dead") adjustAwareness(step, 1)
  emit(step, { _tag: "Refuted", accusation: fact.kind === "alive" ? undefined : fact })
  sendFact(step, source)
}

/** Sends this node's record to the sender of an outdated fact, at most once a second. */
const answer = (step: Step, source: Source): void => {
  if (allowed(step.state.dissemination.introductionWindow, source.from, 1, step.nowMillis)) sendFact(step, source)
}

const sendFact = (step: Step, { address, from, via }: Source): void => {
  if (address !== undefined && via === "packet") send(step, { id: from, address }, gossip, step.state.self)
}
