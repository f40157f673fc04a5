/** What the coordinator remembers about a group that needs attention. A new coordinator begins without it, and counts anew. */
import type { StepReply } from "../messages.ts"

/** All times are ms of the coordinator's monotonic clock. */
export interface Track {
  /** The last reading; undefined while the group cannot be read. */
  readonly reading: StepReply["reading"] | undefined
  readonly readAt: number
  /** For each member that does not respond, the first of the readings that showed that. */
  readonly silentSince: ReadonlyMap<string, number>
  readonly kind: StepReply["kind"] | "Unreadable"
  readonly summary: string
  /** Why the last step was refused. */
  readonly failure: string | undefined
  /** When the present step was first chosen, and how often since. */
  readonly stepSince: number
  readonly repeats: number
  readonly dueAt: number
  /** Whether the last step had a move or a removal to begin. */
  readonly hadPlan: boolean
  readonly move: Progress | undefined
  /** The new replicas of the moves that were given up. */
  readonly givenUp: ReadonlyArray<string>
}

interface Progress {
  readonly beganAt: number
  readonly progressAt: number
  /** How often each step was chosen. Only a step that is new counts as progress, so a replica that keeps crashing makes none. */
  readonly steps: ReadonlyMap<string, number>
  readonly entriesBehind: number
}

/** What came of one step. */
export interface StepResult extends Pick<Track, "failure" | "hadPlan" | "kind" | "reading" | "summary"> {
  /** The step was carried out. */
  readonly isDone: boolean
  readonly mayAct: boolean
  /** The new replicas of the moves that are open afterwards. */
  readonly moving: ReadonlyArray<string>
}

export interface TrackLimits {
  readonly now: number
  /** Time between two readings of a group that only waits. */
  readonly pollMillis: number
  readonly giveUpMillis: number
}

/** Readings further apart than this say nothing about the time between them. */
const gapMillisMax = 60_000

/** A move is given up when a host was asked for the same thing this often. */
const attemptsMax = 5

export const afterStep = (before: Track | undefined, result: StepResult, limits: TrackLimits): Track => {
  const { failure, hadPlan, isDone, kind, reading, summary } = result
  const { now, pollMillis } = limits
  const isRepeat = before !== undefined && stepKey(before.summary) === stepKey(summary)
  const repeats = isRepeat ? before.repeats + 1 : 0
  const isMoving = result.moving.length > 0 && kind !== "Blocked"
  const isUrgent = result.mayAct && (isMoving || kind === "Change" || kind === "Host")
  const pauseMax = isUrgent && failure === undefined ? Math.min(1000, pollMillis) : pollMillis
  const pause = Math.min(pauseMax, 200 * 2 ** (isUrgent ? repeats : 2 * repeats + 1))
  return {
    reading,
    ...silences(before, reading, now),
    kind,
    summary,
    failure,
    stepSince: isRepeat ? before.stepSince : now,
    repeats,
    dueAt: now + (isDone && !isRepeat ? 0 : pause),
    hadPlan,
    ...moveAfter(before, result, limits)
  }
}

/** Without a figure in brackets, such as the entries that a learner is behind. */
const stepKey = (summary: string) => summary.replace(/ \(.*\)$/, "")

const silences = (before: Track | undefined, reading: Track["reading"], now: number) => {
  const known = before !== undefined && now - before.readAt <= gapMillisMax ? before : undefined
  if (reading === undefined)
    return { readAt: known?.readAt ?? now, silentSince: known?.silentSince ?? new Map<string, number>() }
  const silent = reading.members.filter(({ answers }) => !answers)
  return {
    readAt: now,
    silentSince: new Map(silent.map(({ name }) => [name, known?.silentSince.get(name) ?? now]))
  }
}

const moveAfter = (
  before: Track | undefined,
  result: StepResult,
  { giveUpMillis, now }: TrackLimits
): Pick<Track, "givenUp" | "move"> => {
  const givenUp = before?.givenUp.filter((name) => result.moving.includes(name)) ?? []
  if (givenUp.length === result.moving.length) return { givenUp, move: undefined }
  const move = progressAfter(before?.move, result, now)
  const attempts = result.kind === "Host" ? (move.steps.get(stepKey(result.summary)) ?? 0) : 0
  return attempts >= attemptsMax || now - move.progressAt >= giveUpMillis
    ? { givenUp: result.moving, move: undefined }
    : { givenUp, move }
}

const progressAfter = (before: Progress | undefined, result: StepResult, now: number): Progress => {
  const last = before ?? {
    beganAt: now,
    progressAt: now,
    steps: new Map<string, number>(),
    entriesBehind: Infinity
  }
  // A pause is not the move's fault.
  if (!result.mayAct) return { ...last, progressAt: now }
  const key = result.kind === "Unreadable" ? result.kind : stepKey(result.summary)
  const count = last.steps.get(key) ?? 0
  const learner = result.reading?.members.find(({ name }) => result.moving.includes(name))
  const entriesBehind = learner?.entriesBehind ?? Infinity
  return {
    beganAt: last.beganAt,
    progressAt: count === 0 || entriesBehind < last.entriesBehind ? now : last.progressAt,
    steps: new Map([...last.steps, [key, count + 1]]),
    entriesBehind: Math.min(entriesBehind, last.entriesBehind)
  }
}

/** A node whose host has failed, or to which a move was given up. */
export interface Backoff {
  readonly problem: string
  readonly untilMillis: number
  readonly forMillis: number
}

const firstBackoffMillis = 10_000

/** Failures during a backoff don't extend it, and a failure long after one begins anew. */
export const backOff = (
  before: Backoff | undefined,
  problem: string,
  { giveUpMillis, now }: TrackLimits
): Backoff => {
  if (before !== undefined && now < before.untilMillis) return before
  const isRepeat = before !== undefined && now < before.untilMillis + 2 * giveUpMillis
  const forMillis = Math.min(giveUpMillis, isRepeat ? 2 * before.forMillis : firstBackoffMillis)
  return { problem, forMillis, untilMillis: now + forMillis }
}
