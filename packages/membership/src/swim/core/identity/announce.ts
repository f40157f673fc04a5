/**
 * This node's announcements about itself. Every change is a new incarnation, and a change that an incarnation cannot
 * express is a new generation.
 */
import { spread } from "../dissemination/outbox.ts"
import { allowed } from "../rateWindow.ts"
import type { SelfChange, Step } from "../swimState.ts"
import { generationMax, incarnationMax } from "../table/memberKey.ts"
import type { MemberRecord } from "../table/memberRecord.ts"
import { putRecord } from "../table/memberTable.ts"

/** How often other members can make this node take a new generation. Each new generation is a write to the disk. */
const demandsPerSecond = 4

/**
 * Announces this node at an incarnation above the given one. When incarnations run out, it takes a new generation, and
 * returns false if that is delayed or impossible.
 */
export const announceAbove = (step: Step, incarnation: number, change?: SelfChange): boolean => {
  const { self } = step.state
  const next = Math.max(self.incarnation, incarnation) + 1
  if (next <= incarnationMax) announceAs(step, { ...self, ...change, incarnation: next })
  else if (change === undefined) return demandGeneration(step, self.generation + 1)
  else return announceGeneration(step, self.generation + 1, change)
  return true
}

/** Announces this node with another address, other labels or capabilities. */
export const update = (step: Step, change: SelfChange): void => {
  announceAbove(step, step.state.self.incarnation, change)
}

/** Announces this node with a generation of at least `least`. Returns false if that would exceed `generationMax`. */
export const announceGeneration = (step: Step, least: number, change: SelfChange = {}): boolean => {
  const { state } = step
  const generation = Math.max(least, state.identity.generationWanted)
  if (exceedsGenerationMax(step, generation)) return false
  step.effects.push({ _tag: "SaveGeneration", generation })
  announceAs(step, { ...state.self, ...change, generation, incarnation: 0 })
  return true
}

/**
 * Like `announceGeneration`, for a change that another member has caused. These changes are rate-limited, so that no
 * peer can keep this node's disk busy. Over the limit it returns false, and the highest demand is met later.
 */
export const demandGeneration = (step: Step, least: number): boolean => {
  const { nowMillis, state } = step
  if (exceedsGenerationMax(step, least)) return false
  if (allowed(state.identity.generationWindow, state.self.id, demandsPerSecond, nowMillis)) {
    return announceGeneration(step, least)
  }
  state.identity.generationWanted = Math.max(state.identity.generationWanted, least)
  state.due.generation = Math.min(state.due.generation, nowMillis + 1000 / demandsPerSecond)
  return false
}

/** Takes the generation that the rate limit has delayed, if this node is still a member or joining. */
export const onGenerationDue = (step: Step): void => {
  const { due, phase, self } = step.state
  const { generationWanted } = step.state.identity
  due.generation = Infinity
  const isActive = phase === "member" || phase === "joining"
  if (isActive && generationWanted > self.generation) demandGeneration(step, generationWanted)
}

/** No correct member reaches such a generation, so it counts as a protocol violation. */
const exceedsGenerationMax = ({ state }: Step, generation: number): boolean => {
  if (generation <= generationMax) return false
  state.counters.protocolViolations += 1
  return true
}

/** Gossips this node's current record, if the node is a member. */
export const announce = (step: Step): void => {
  if (step.state.phase === "member") spread(step, step.state.self)
}

const announceAs = (step: Step, record: MemberRecord): void => {
  step.state.self = record
  putRecord(step.state.table, record)
  announce(step)
}
