/** This is what the coordinator remembers about a group that needs attention. A new coordinator counts anew. */
import type { StepReply } from "../../model/nodeCalls.ts"

/** All times are ms of the coordinator's monotonic clock. */
export interface GroupProgress {
  /** The last reading; undefined while the group cannot be read. */
  readonly reading: StepReply["reading"] | undefined
  readonly readAt: number
  /** For each member that does not respond, the first of the readings that showed that. */
  readonly unreachableSince: ReadonlyMap<string, number>
  readonly kind: StepReply["kind"] | "Unreadable"
  readonly step: Step
  readonly summary: string
  /** The group is unreadable because its engine refuses the agents' credentials. */
  readonly isUnauthorized?: boolean | undefined
  /** Why the last step was refused. */
  readonly failure: string | undefined
  /** When the present step was first chosen, and how often since. */
  readonly stepSince: number
  readonly repeats: number
  /** Whether any of those attempts was carried out. */
  readonly wasDone: boolean
  readonly dueAt: number
  /** Whether the last step had a move or a removal to begin. */
  readonly hadPlan: boolean
  readonly move: MoveProgress | undefined
  /** The new replicas of the moves that were given up. */
  readonly givenUp: ReadonlyArray<string>
}

/**
 * What tells one step from another. A summary will not do: it has figures and causes that change while the step stays
 * the same.
 */
interface Step {
  readonly kind: GroupProgress["kind"]
  /** The change that was sent to the engine, or the order for a host. */
  readonly action?: string | undefined
  /** The member or replica that the action concerns. */
  readonly subject?: string | undefined
  /** The role in which a replica is started, or how far the new replica is during a wait. */
  readonly stage?: "caughtUp" | "learner" | "unreachable" | "voter" | undefined
}

interface MoveProgress {
  readonly beganAt: number
  readonly progressAt: number
  /**
   * How often each step was chosen. Only a step that is new counts as progress, so a replica that keeps crashing makes
   * none.
   */
  readonly steps: ReadonlyMap<string, number>
  readonly entriesBehind: number
  /** The largest size of the new replicas so far. A copy that starts over makes no progress until it has passed that. */
  readonly sizeBytes: number
}

/** What came of one step. */
export interface StepResult
  extends
    Pick<GroupProgress, "failure" | "hadPlan" | "isUnauthorized" | "kind" | "reading" | "summary">,
    Pick<StepReply, "host" | "sent"> {
  /** The step was carried out. */
  readonly isDone: boolean
  readonly mayAct: boolean
  /** The new replicas of the moves that are open afterwards. */
  readonly moving: ReadonlyArray<string>
  /** The replicas as their hosts listed them before the step. */
  readonly replicas: ReadonlyArray<{
    readonly name: string
    readonly problem?: string | undefined
    readonly sizeBytes?: number | undefined
  }>
}

export interface ProgressLimits {
  readonly now: number
  /** Time between two readings of a group that only waits. */
  readonly pollMillis: number
  readonly giveUpMillis: number
}

/** Readings further apart than this say nothing about the time between them. */
const gapMillisMax = 60_000

/** A move is given up when a host was asked for the same thing this often. */
const attemptsMax = 5

/** For 5 s after its start, a leader of etcd refuses to remove a voter. Each attempt costs an inspection. */
const removalPauseMillis = 2000

export type UnreachableVoters = Pick<GroupProgress, "readAt" | "unreachableSince">

/** `inherited` is what the same coordinator knew in its previous term. */
export const afterStep = (
  before: GroupProgress | undefined,
  result: StepResult,
  limits: ProgressLimits,
  inherited?: UnreachableVoters
): GroupProgress => {
  const { failure, hadPlan, isDone, isUnauthorized, kind, reading, summary } = result
  const { now, pollMillis } = limits
  const step = stepOf(result)
  const isRepeat = before !== undefined && stepKey(before.step) === stepKey(step)
  const repeats = isRepeat ? before.repeats + 1 : 0
  const isMoving = result.moving.length > 0 && kind !== "Blocked"
  const isUrgent = result.mayAct && (isMoving || kind === "Change" || kind === "Host")
  const pauseMax = isUrgent && failure === undefined ? Math.min(1000, pollMillis) : pollMillis
  const isEarlyRemoval = result.sent?.change === "Remove" && result.sent.outcome === "NotYet"
  const pause = isEarlyRemoval
    ? Math.min(removalPauseMillis, pollMillis)
    : Math.min(pauseMax, 200 * 2 ** (isUrgent ? repeats : 2 * repeats + 1))
  // A step that was carried out before, and is chosen again, has had no effect yet.
  const isNewlyDone = isDone && !(isRepeat && before.wasDone)
  return {
    reading,
    ...unreachableTimes(before ?? inherited, reading, now),
    kind,
    step,
    summary,
    isUnauthorized,
    failure,
    stepSince: isRepeat ? before.stepSince : now,
    repeats,
    dueAt: now + (isNewlyDone ? 0 : pause),
    wasDone: isDone || (isRepeat && before.wasDone),
    hadPlan,
    ...moveAfter(before, result, limits)
  }
}

const stepOf = ({ host, kind, moving, reading, sent }: StepResult): Step => {
  if (sent !== undefined) return { kind, action: sent.change, subject: sent.member }
  if (host !== undefined) {
    const { order } = host
    return { kind, action: order._tag, subject: order.name, stage: "role" in order ? order.role : undefined }
  }
  const newcomer = reading?.members.find(({ name }) => moving.includes(name))
  if (kind !== "Wait" || newcomer === undefined) return { kind }
  if (!newcomer.answers) return { kind, stage: "unreachable" }
  return { kind, stage: newcomer.isVoter ? "voter" : newcomer.isCaughtUp === true ? "caughtUp" : "learner" }
}

const stepKey = ({ action, kind, stage, subject }: Step) => [kind, action, subject, stage].join(" ")

const unreachableTimes = (before: UnreachableVoters | undefined, reading: GroupProgress["reading"], now: number) => {
  const known = before !== undefined && now - before.readAt <= gapMillisMax ? before : undefined
  if (reading === undefined)
    return { readAt: known?.readAt ?? now, unreachableSince: known?.unreachableSince ?? new Map<string, number>() }
  const unreachable = reading.members.filter(({ answers }) => !answers)
  return {
    readAt: now,
    unreachableSince: new Map(unreachable.map(({ name }) => [name, known?.unreachableSince.get(name) ?? now]))
  }
}

const moveAfter = (
  before: GroupProgress | undefined,
  result: StepResult,
  { giveUpMillis, now }: ProgressLimits
): Pick<GroupProgress, "givenUp" | "move"> => {
  const givenUp = before?.givenUp.filter((name) => result.moving.includes(name)) ?? []
  if (givenUp.length === result.moving.length) return { givenUp, move: undefined }
  const move = progressAfter(before?.move, result, now)
  const attempts = result.kind === "Host" ? (move.steps.get(stepKey(stepOf(result))) ?? 0) : 0
  return attempts >= attemptsMax || now - move.progressAt >= giveUpMillis
    ? { givenUp: result.moving, move: undefined }
    : { givenUp, move }
}

/**
 * The new replicas whose nodes are to blame for the moves that were just given up. A group that cannot be read says
 * nothing about them.
 */
export const blamedReplicas = (
  before: GroupProgress | undefined,
  { givenUp, kind, step }: GroupProgress
): ReadonlyArray<string> => {
  const added = kind === "Unreadable" ? [] : givenUp.filter((name) => before?.givenUp.includes(name) !== true)
  const failing = added.filter((name) => name === step.subject)
  return failing.length > 0 ? failing : added
}

const progressAfter = (before: MoveProgress | undefined, result: StepResult, now: number): MoveProgress => {
  const last = before ?? {
    beganAt: now,
    progressAt: now,
    steps: new Map<string, number>(),
    entriesBehind: Infinity,
    sizeBytes: 0
  }
  // A pause is not the move's fault.
  if (!result.mayAct) return { ...last, progressAt: now }
  const key = stepKey(stepOf(result))
  const count = last.steps.get(key) ?? 0
  const learner = result.reading?.members.find(({ name }) => result.moving.includes(name))
  const entriesBehind = learner?.entriesBehind ?? Infinity
  // While a snapshot arrives, the engine shows no progress, but the replica's directory grows.
  const arriving = isCopying(stepOf(result)) ? result.replicas.filter(({ name }) => result.moving.includes(name)) : []
  const sizeBytes = arriving.reduce((sum, one) => sum + (one.sizeBytes ?? 0), 0)
  const hasGained = entriesBehind < last.entriesBehind || sizeBytes > last.sizeBytes
  return {
    beganAt: last.beganAt,
    progressAt: count === 0 || hasGained ? now : last.progressAt,
    steps: new Map([...last.steps, [key, count + 1]]),
    entriesBehind: Math.min(entriesBehind, last.entriesBehind),
    sizeBytes: Math.max(sizeBytes, last.sizeBytes)
  }
}

/** The move is waiting for its new replica to get the group's data. */
export const isCopying = ({ kind, stage }: Step): boolean => kind === "Wait" && stage !== "caughtUp"

/**
 * A copy may be arriving unseen, as on a host that reports no sizes. With the same time for each attempt, it would
 * start over for ever.
 */
export const timeoutFactorAfter = (
  factor: number,
  before: GroupProgress | undefined,
  progress: GroupProgress
): number => {
  if (blamedReplicas(before, progress).length > 0)
    return isCopying(progress.step) ? Math.min(2 * factor, timeoutFactorMax) : factor
  return progress.step.action === "Finish" ? 1 : factor
}

/** The longest attempt, as a multiple of `giveUpAfter`. */
const timeoutFactorMax = 16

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
  { giveUpMillis, now }: ProgressLimits
): Backoff => {
  if (before !== undefined && now < before.untilMillis) return before
  const isRepeat = before !== undefined && now < before.untilMillis + 2 * giveUpMillis
  const forMillis = Math.min(giveUpMillis, isRepeat ? 2 * before.forMillis : firstBackoffMillis)
  return { problem, forMillis, untilMillis: now + forMillis }
}
