/**
 * Decides how often an agent checks the engine in the background. A check may query each group and each agent, so large
 * clusters check less often.
 */
import type { ClusterView } from "../../../engines/EngineHealth.ts"
import { hasProblem } from "../../../engines/groups/core/polledGroups.ts"
import type { AgentObservation } from "../../../engines/groups/Observation.ts"
import { confirmMillis } from "../../../runtime/engines/core/checkPace.ts"

/** How old a reading may be for a user's request. */
export const freshMillis = 1000

const restMillisPerGroup = 20
const restMillisPerSingleGroup = 200
const singleRestMillisMax = 10_000
const restMillisPerAgent = 200

/** Maximum number of consecutive early checks. Bounds the cost of an engine that changes all the time. */
const earlyChecksMax = 5

const keptMillisPerAgent = 5000
const keptMillisPerGroup = 100
const keptMillisMax = 300_000

/** The sizes that determine the cost of a check. */
export interface ClusterSize {
  readonly heartbeatMillis: number
  readonly groups: number
  readonly agents: number
}

/** What it costs to read the groups beside this agent. */
export interface LocalSize {
  readonly groups: number
  /** Each group takes requests of its own, because the driver has no `statuses`. */
  readonly isReadSingly: boolean
}

/** How old this agent's reading of its groups may be for a background check, its own or a peer's. */
export const backgroundAgeMillis = ({ groups, isReadSingly }: LocalSize): number =>
  Math.max(
    freshMillis,
    groups * restMillisPerGroup,
    isReadSingly ? Math.min(singleRestMillisMax, groups * restMillisPerSingleGroup) : 0
  )

/** Longest time between two readings of the engine node beside this agent. */
export const readingRestMillis = (size: LocalSize, heartbeatMillis: number): number =>
  Math.max(3 * heartbeatMillis, backgroundAgeMillis(size))

/** The pause after a check. An update ends it once `leastMillis` have passed. */
export interface Rest {
  readonly leastMillis: number
  readonly mostMillis: number
}

/**
 * The pause after a check. `earlyChecks` counts the checks since the last full pause. A new problem needs a second
 * check.
 */
export const restAfterCheck = (
  size: ClusterSize,
  { earlyChecks, hasNewProblem }: { readonly earlyChecks: number; readonly hasNewProblem: boolean }
): Rest => {
  if (earlyChecks >= earlyChecksMax) return exactly(usualRestMillis(size))
  if (hasNewProblem) return exactly(confirmMillis(size))
  return { leastMillis: size.groups * restMillisPerGroup, mostMillis: usualRestMillis(size) }
}

/** The number of consecutive early checks after one more pause. */
export const countEarlyChecks = (size: ClusterSize, before: number, restedMillis: number): number =>
  restedMillis < usualRestMillis(size) ? before + 1 : 0

const exactly = (millis: number): Rest => ({ leastMillis: millis, mostMillis: millis })

/** Time between two checks while nothing changes. */
const usualRestMillis = (size: ClusterSize): number => Math.max(confirmMillis(size), size.agents * restMillisPerAgent)

/**
 * How long the observations of the other agents hold without news. They hold only if each of the `asked` agents
 * answered and promised a hint. `random` is in [0, 1) and keeps the agents from asking again all at once.
 */
export const keptMillis = (
  observations: ReadonlyArray<AgentObservation & { readonly hints?: boolean }>,
  asked: number,
  random: number
): number => {
  if (observations.length !== asked || observations.some(({ hints }) => hints !== true)) return 0
  const groupsRead = observations.reduce((sum, { groups }) => sum + groups.length, 0)
  const millis = Math.max((asked + 1) * keptMillisPerAgent, groupsRead * keptMillisPerGroup)
  return Math.min(keptMillisMax, millis) * (1 - random / 2)
}

/**
 * What problems and leaders depend on, as text to compare. Log positions and costs change all the time, and are no
 * news.
 */
export const gistOf = ({ groups, outsiders, trouble, unlisted }: AgentObservation): string =>
  JSON.stringify([trouble, outsiders, unlisted, groups.map(({ applied: _applied, costs: _costs, ...group }) => group)])

/** Whether the agent has no engine and knows of no problem. Its observation then adds nothing to an answer. */
export const isBlank = ({ groups, outsiders, placesLeaders, trouble }: AgentObservation): boolean =>
  groups.length === 0 && !placesLeaders && trouble === undefined && outsiders === undefined

/** What the engine's findings depend on, as text to compare. Another leader is no news here; a missing one is. */
export const faultsIn = ({ groups, observations }: ClusterView): string =>
  JSON.stringify([
    observations.filter(hasProblem).map(({ agent }) => agent),
    observations[0]?.groups.flatMap(({ alarms, group }) => (alarms === undefined ? [] : [group, alarms])),
    groups.filter(({ leader }) => leader === undefined).map(({ name }) => name),
    [...new Set(groups.flatMap(({ copies }) => copies.map(({ member, state }) => `${member} ${state}`)))]
  ])
