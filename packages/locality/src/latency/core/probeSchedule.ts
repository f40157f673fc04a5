/**
 * When a link is probed: at each pass, less often while it is stable, and more often while it is new.
 *
 * Agents that start together must not probe together, so every time gets jitter. `random` is a number in [0, 1).
 */
import { type LinkRounds, roundsKept } from "./linkRounds.ts"

/** Every start is shifted by up to this share of the time before it. */
const jitterShare = 0.2

/** The time, more or less by up to 20 %. */
export const jittered = (millis: number, random: number): number => millis * (1 + jitterShare * (2 * random - 1))

/** Time between the first rounds of a link, until it has enough of them to count, in ms. */
export const restlessMillis = 1000
/** Time between the rounds of a link until it has all that are kept, and while somebody lacks it to decide, in ms. */
export const urgentPauseMillis = 5000

/**
 * For so long after its start an agent measures restless links again all the time: what starts with it makes a machine
 * busy, in ms.
 */
const startMillis = 300_000

/** Whether the agent has just started. */
export const isStarting = ({ startedMillis }: { readonly startedMillis: number }, nowMillis: number): boolean =>
  nowMillis - startedMillis < startMillis

/** How long a link must have been steady, in ms. */
const steadyMillis = 3_600_000
/** Then so many ms pass between its rounds: with the jitter, no more than the 5 minutes for which a round counts. */
const steadyPauseMillis = 250_000

/** Whether more rounds, soon, would make the link count. A link that is down gets no more of them than any other. */
export const isYoung = ({ all, answered }: LinkRounds, minRounds: number): boolean =>
  (all.at(-1)?.bestMillis === undefined ? all : answered).length < minRounds

/** Whether the link should be probed between passes. */
export const isUrgent = (
  rounds: LinkRounds,
  {
    isStarting,
    isWanted,
    minRounds,
    nowMillis
  }: {
    readonly nowMillis: number
    readonly minRounds: number
    readonly isWanted: boolean
    readonly isStarting: boolean
  }
): boolean => {
  const last = rounds.all.at(-1)
  if (last === undefined) return true
  const isFirst = isYoung(rounds, minRounds)
  const isRestless = isStarting && last.bestMillis !== undefined && rounds.steadySinceMillis === undefined
  if (!isFirst && !isWanted && !isRestless && !isYoung(rounds, roundsKept)) return false
  // The round before may have taken a while, and the agent wakes up a little early by chance.
  const pauseMillis = (isFirst ? restlessMillis : urgentPauseMillis) * (1 - 2 * jitterShare)
  return nowMillis - last.atMillis >= pauseMillis
}

/** A pass, and how long after it the next one is. */
export interface PassTime {
  readonly nowMillis: number
  readonly intervalMillis: number
}

/** Whether this pass should probe the link: all but the steady, and these when the next pass would be too late. */
export const isDue = (
  { all, steadySinceMillis }: LinkRounds,
  { intervalMillis, nowMillis }: PassTime,
  random: number
): boolean => {
  const last = all.at(-1)
  if (last === undefined || steadySinceMillis === undefined) return true
  if (last.atMillis - steadySinceMillis < steadyMillis) return true
  const nextPassMillis = nowMillis + intervalMillis * (1 + jitterShare)
  return nextPassMillis > last.atMillis + jittered(steadyPauseMillis, random)
}
