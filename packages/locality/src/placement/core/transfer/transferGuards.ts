/**
 * The guards of a transfer: how long a wanted move of one group's leader must wait.
 *
 * Each transfer pauses writes, and measurements are noisy. Suppose that n1 and n2 are about equally good, and a burst
 * of traffic makes n1 look slow. Without guards, n1's agent would hand over to n2, and n2's agent would hand back after
 * the next burst. So `whyWait` demands that:
 *
 * - the group is not frozen, by `attemptsPerDay` attempts in 24 h, or by one that cost more than it could win back
 *   (`paybackMillis` in `transfers.ts`);
 * - the cooldown after the last attempt is over, and this agent is not moving too many groups at once (`attempts.ts`);
 * - the leader has settled: this agent has seen the same leader and term for `settleMillis`;
 * - the wish has persisted: the same target in `persistenceRounds` evaluations in a row, and for `persistenceMillis`.
 *
 * What must hold: an attempt counts however it ends, and whichever agent made it. After the transfer it is n2's agent
 * that decides, so n1's agent records and publishes the attempt before it calls the engine (`transfers.ts`). Attempts
 * are kept only in memory, and times are monotonic ms of this node. After a failed attempt, the agent that made it also
 * avoids that target, for a minute at first and an hour at most.
 *
 * A draining node cannot wait that long. It waits only `evacuationMillis` after the last attempt, and for the short
 * freeze after a failure. Its attempts start a cooldown, but don't count toward `attemptsPerDay`. The policy
 * `nearestPeer` has only the cooldown and that short freeze, and counts only its own agent's attempts.
 * `../policy/matrixPolicy.ts` applies the guards.
 */
import type { QuorumReason, TransferWish } from "../policy/QuorumVerdict.ts"

/** The limits of the guards. */
export interface GuardLimits {
  readonly persistenceRounds: number
  readonly persistenceMillis: number
  readonly settleMillis: number
  readonly cooldownMillis: number
  readonly attemptsPerDay: number
  readonly evacuationMillis: number
}

/** An attempt by any agent to move the group's leadership. */
export interface TransferAttempt {
  readonly from: string
  readonly to: string
  readonly term: number | undefined
  readonly atMillis: number
  /** False for an attempt to evacuate a draining node. */
  readonly voluntary: boolean
  /** It cost more than it could win back in time; set once it ended. */
  readonly costly?: boolean | undefined
}

/** Everything remembered about one group. */
export interface GuardState {
  readonly leadership:
    | { readonly leader: string; readonly term: number | undefined; readonly sinceMillis: number }
    | undefined
  /** What was wanted in the last evaluations. */
  readonly wish: { readonly target: string; readonly evaluations: number; readonly sinceMillis: number } | undefined
  /** Of the last 24 h, oldest first, at most `attemptsKept`. */
  readonly attempts: ReadonlyArray<TransferAttempt>
  /** Targets that were not reached, and until when they are left alone. */
  readonly backoff: ReadonlyMap<string, { readonly failures: number; readonly untilMillis: number }>
  /** An engine may refuse writes for a while after a failed attempt. */
  readonly frozenUntilMillis: number
  /** An operator has cleared the attempts up to this time. */
  readonly forgivenUntilMillis: number
}

/** The `GuardState` of a group that has not been observed yet. */
export const unguarded: GuardState = {
  leadership: undefined,
  wish: undefined,
  attempts: [],
  backoff: new Map(),
  frozenUntilMillis: Number.NEGATIVE_INFINITY,
  forgivenUntilMillis: Number.NEGATIVE_INFINITY
}

/** How long an attempt counts, in ms. */
export const dayMillis = 86_400_000
const attemptsKept = 32
const backoffMillis = 60_000
const backoffMillisMax = 3_600_000
/** Reports repeat an attempt, with slightly different times on our clock. Closer times than this mean the same attempt. */
const sameAttemptMillis = 10_000

/** Takes note of who leads; a new leader or term ends every wish and starts the settle time. */
export const seeLeadership = (
  state: GuardState,
  leader: string,
  term: number | undefined,
  nowMillis: number
): GuardState =>
  state.leadership?.leader === leader && state.leadership.term === term
    ? state
    : { ...state, leadership: { leader, term, sinceMillis: nowMillis }, wish: undefined }

/** Takes note of what this evaluation wants; another target, or none, begins again. */
export const recordWish = (state: GuardState, target: string | undefined, nowMillis: number): GuardState => {
  if (target === undefined) return state.wish === undefined ? state : { ...state, wish: undefined }
  const { wish } = state
  return wish?.target === target
    ? { ...state, wish: { ...wish, evaluations: wish.evaluations + 1 } }
    : { ...state, wish: { target, evaluations: 1, sinceMillis: nowMillis } }
}

/** Records an attempt of this agent or another. Recording a known attempt again can only mark it as costly. */
export const recordAttempt = (state: GuardState, attempt: TransferAttempt, nowMillis: number): GuardState => {
  const horizonMillis = Math.max(nowMillis - dayMillis, state.forgivenUntilMillis)
  if (attempt.atMillis <= horizonMillis) return state
  const known = state.attempts.findIndex((other) => isSame(other, attempt))
  const same = state.attempts[known]
  if (same !== undefined) {
    return attempt.costly !== true || same.costly === true
      ? state
      : { ...state, attempts: state.attempts.with(known, { ...same, costly: true }) }
  }
  const attempts = [...state.attempts, attempt]
    .filter(({ atMillis }) => atMillis > nowMillis - dayMillis)
    .toSorted((a, b) => a.atMillis - b.atMillis)
    .slice(-attemptsKept)
  return { ...state, attempts }
}

const isSame = (one: TransferAttempt, other: TransferAttempt): boolean =>
  one.from === other.from &&
  one.to === other.to &&
  one.term === other.term &&
  Math.abs(one.atMillis - other.atMillis) < sameAttemptMillis

/**
 * Records how an attempt of this agent ended. `target` is undefined if the engine chose for itself, so no voter is
 * backed off.
 */
export const recordEnd = (
  state: GuardState,
  {
    freezeMillis,
    moved,
    target
  }: { readonly target: string | undefined; readonly moved: boolean; readonly freezeMillis: number },
  nowMillis: number
): GuardState => {
  const backoff = new Map(state.backoff)
  const frozenUntilMillis = moved ? state.frozenUntilMillis : nowMillis + freezeMillis
  if (target === undefined) return { ...state, wish: undefined, frozenUntilMillis }
  if (moved) {
    backoff.delete(target)
    return { ...state, backoff, wish: undefined }
  }
  const failures = (backoff.get(target)?.failures ?? 0) + 1
  const pauseMillis = Math.min(backoffMillisMax, backoffMillis * 2 ** (failures - 1))
  backoff.set(target, { failures, untilMillis: nowMillis + pauseMillis })
  return { ...state, backoff, wish: undefined, frozenUntilMillis }
}

/** Clears all attempts so far, at an operator's request. */
export const forgive = (state: GuardState, nowMillis: number): GuardState => ({
  ...state,
  attempts: [],
  backoff: new Map(),
  frozenUntilMillis: Number.NEGATIVE_INFINITY,
  forgivenUntilMillis: nowMillis
})

/** Whether the target failed lately. */
export const isBackedOff = (state: GuardState, target: string, nowMillis: number): boolean =>
  (state.backoff.get(target)?.untilMillis ?? Number.NEGATIVE_INFINITY) > nowMillis

/** What is left until the group may be evacuated again; 0 when it may. */
export const evacuationCooldownMillis = (state: GuardState, limits: GuardLimits, nowMillis: number): number =>
  Math.max(
    0,
    (state.attempts.at(-1)?.atMillis ?? Number.NEGATIVE_INFINITY) + limits.evacuationMillis - nowMillis,
    state.frozenUntilMillis - nowMillis
  )

/** Why the wish of the last evaluation must wait, or undefined when nothing holds it. */
export const whyWait = (
  state: GuardState,
  wish: TransferWish,
  limits: GuardLimits,
  { agentRestMillis, nowMillis }: { readonly nowMillis: number; readonly agentRestMillis: number }
): QuorumReason | undefined => {
  const until = (untilMillis: number) => ({ ...wish, remainingMillis: untilMillis - nowMillis })
  const voluntary = state.attempts.filter((attempt) => attempt.voluntary && attempt.atMillis > nowMillis - dayMillis)
  const costly = voluntary.findLast((attempt) => attempt.costly === true)
  if (costly !== undefined) return { _tag: "frozen", cause: "payback", ...until(costly.atMillis + dayMillis) }
  const oldest = voluntary.at(-limits.attemptsPerDay)
  if (oldest !== undefined) return { _tag: "frozen", cause: "budget", ...until(oldest.atMillis + dayMillis) }

  const lastAttemptMillis = state.attempts.at(-1)?.atMillis ?? Number.NEGATIVE_INFINITY
  const cooldownEndMillis = Math.max(
    lastAttemptMillis + limits.cooldownMillis,
    state.frozenUntilMillis,
    nowMillis + agentRestMillis
  )
  if (cooldownEndMillis > nowMillis) return { _tag: "cooldown", ...until(cooldownEndMillis) }

  const settledMillis = (state.leadership?.sinceMillis ?? nowMillis) + limits.settleMillis
  if (settledMillis > nowMillis) return { _tag: "settling", ...until(settledMillis) }

  const evaluations = state.wish?.evaluations ?? 0
  const persistedMillis = (state.wish?.sinceMillis ?? nowMillis) + limits.persistenceMillis
  return evaluations < limits.persistenceRounds || persistedMillis > nowMillis
    ? { _tag: "notPersistent", evaluations, ...until(Math.max(persistedMillis, nowMillis)) }
    : undefined
}
