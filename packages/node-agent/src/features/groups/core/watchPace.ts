/** How often an agent looks at the store in the background. A look may ask about each group and each agent, so large clusters look less often. */
import type { AgentSight } from "../observe/Observation.ts"

const restMillisPerGroup = 20
const restMillisPerAgent = 200

/** Looks in a row that may come early. It bounds the cost of a store that changes all the time. */
const earlyLooksMax = 5

const keptMillisPerAgent = 5000
const keptMillisMax = 300_000

/** What there is to look at. */
export interface StoreSize {
  readonly heartbeatMillis: number
  readonly groups: number
  readonly agents: number
}

/** Longest time between two readings of the engine node beside this agent. */
export const readingRestMillis = ({ groups, heartbeatMillis }: Omit<StoreSize, "agents">): number =>
  Math.max(3 * heartbeatMillis, groups * restMillisPerGroup)

/** A trouble counts when it lasts this long: a hand-over is shorter. */
const confirmMillis = ({ groups, heartbeatMillis }: StoreSize): number =>
  Math.max(2 * heartbeatMillis, groups * restMillisPerGroup)

/** The rest after a look. News ends it once `leastMillis` have passed. */
export interface Rest {
  readonly leastMillis: number
  readonly mostMillis: number
}

/** The rest after a look. `earlyLooks` counts the looks since the last usual rest. A new trouble needs a second look. */
export const restAfterLook = (
  size: StoreSize,
  { earlyLooks, hasNewTrouble }: { readonly earlyLooks: number; readonly hasNewTrouble: boolean }
): Rest => {
  if (earlyLooks >= earlyLooksMax) return exactly(usualRestMillis(size))
  if (hasNewTrouble) return exactly(confirmMillis(size))
  return { leastMillis: size.groups * restMillisPerGroup, mostMillis: usualRestMillis(size) }
}

/** The number of early looks in a row after one more rest. */
export const countEarlyLooks = (size: StoreSize, before: number, restedMillis: number): number =>
  restedMillis < usualRestMillis(size) ? before + 1 : 0

const exactly = (millis: number): Rest => ({ leastMillis: millis, mostMillis: millis })

/** Time between two looks while nothing changes. */
const usualRestMillis = (size: StoreSize): number =>
  Math.max(confirmMillis(size), size.agents * restMillisPerAgent)

/**
 * How long the sights of the other agents hold without news. They hold only if each of the `asked` agents answered and promised a hint.
 * `random` is in [0, 1) and keeps the agents from asking again all at once.
 */
export const keptMillis = (sights: ReadonlyArray<AgentSight>, asked: number, random: number): number =>
  sights.length === asked && sights.every(({ hints }) => hints === true)
    ? Math.min(keptMillisMax, (asked + 1) * keptMillisPerAgent) * (1 - random / 2)
    : 0

/** What troubles and leaders depend on, as text to compare. Log positions and costs change all the time, and are no news. */
export const gistOf = ({ groups, outsiders, trouble }: AgentSight): string =>
  JSON.stringify([trouble, outsiders, groups.map(({ applied: _applied, costs: _costs, ...group }) => group)])

/** Whether the agent has no engine and knows of no trouble. Its sight then adds nothing to an answer. */
export const isBlank = ({ groups, outsiders, placesLeaders, trouble }: AgentSight): boolean =>
  groups.length === 0 && !placesLeaders && trouble === undefined && outsiders === undefined
