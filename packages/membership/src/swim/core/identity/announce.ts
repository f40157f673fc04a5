/**
 * This node's announcements about itself. Every change is a new incarnation, and a change that an incarnation cannot
 * express is a new generation.
 */
import { spread } from "../dissemination/outbox.ts"
import { allowed } from "../rateWindow.ts"
import type { SelfChange, Turn } from "../swimState.ts"
import { generationMax, incarnationMax } from "../table/memberKey.ts"
import type { MemberRecord } from "../table/memberRecord.ts"
import { putRecord } from "../table/memberTable.ts"

/** How often other members can make this node take a new generation. Each new generation is a write to the disk. */
const demandsPerSecond = 4

/**
 * Announces this node at an incarnation above the given one. When incarnations run out, it takes a new generation, and
 * returns false if that is delayed or impossible.
 */
export const announceAbove = (turn: Turn, incarnation: number, change?: SelfChange): boolean => {
  const { self } = turn.state
  const next = Math.max(self.incarnation, incarnation) + 1
  if (next <= incarnationMax) announceAs(turn, { ...self, ...change, incarnation: next })
  else if (change === undefined) return demandGeneration(turn, self.generation + 1)
  else return announceGeneration(turn, self.generation + 1, change)
  return true
}

/** Announces this node with another address, other labels or capabilities. */
export const update = (turn: Turn, change: SelfChange): void => {
  announceAbove(turn, turn.state.self.incarnation, change)
}

/** Announces this node with a generation of at least `least`. Returns false if that would exceed `generationMax`. */
export const announceGeneration = (turn: Turn, least: number, change: SelfChange = {}): boolean => {
  const { state } = turn
  const generation = Math.max(least, state.identity.generationWanted)
  if (exceedsGenerationMax(turn, generation)) return false
  turn.effects.push({ _tag: "SaveGeneration", generation })
  announceAs(turn, { ...state.self, ...change, generation, incarnation: 0 })
  return true
}

/**
 * Like `announceGeneration`, for a change that another member has caused. These changes are rate-limited, so that no
 * peer can keep this node's disk busy. Over the limit it returns false, and the highest demand is met later.
 */
export const demandGeneration = (turn: Turn, least: number): boolean => {
  const { nowMillis, state } = turn
  if (exceedsGenerationMax(turn, least)) return false
  if (allowed(state.identity.generationWindow, state.self.id, demandsPerSecond, nowMillis)) {
    return announceGeneration(turn, least)
  }
  state.identity.generationWanted = Math.max(state.identity.generationWanted, least)
  state.due.generation = Math.min(state.due.generation, nowMillis + 1000 / demandsPerSecond)
  return false
}

/** Takes the generation that the rate limit has delayed, if this node is still a member or joining. */
export const onGenerationDue = (turn: Turn): void => {
  const { due, phase, self } = turn.state
  const { generationWanted } = turn.state.identity
  due.generation = Infinity
  const isActive = phase === "member" || phase === "joining"
  if (isActive && generationWanted > self.generation) demandGeneration(turn, generationWanted)
}

/** No correct member reaches such a generation, so it counts as a protocol violation. */
const exceedsGenerationMax = ({ state }: Turn, generation: number): boolean => {
  if (generation <= generationMax) return false
  state.counters.protocolViolations += 1
  return true
}

/** Gossips this node's current record, if the node is a member. */
export const announce = (turn: Turn): void => {
  if (turn.state.phase === "member") spread(turn, turn.state.self)
}

const announceAs = (turn: Turn, record: MemberRecord): void => {
  turn.state.self = record
  putRecord(turn.state.table, record)
  announce(turn)
}
