/** What the leading agent remembers about the operation in progress. It is only for reports: no step depends on it. */
import { etaMillis, notePace, type Pace } from "../../../core/pace.ts"
import type { Blocker } from "../../../engines/MemberRemover.ts"

/** What one part reported in one step. */
export interface Step {
  /** Steps that remain in this part and all later ones. */
  readonly stepsLeft: number
  readonly blockers: ReadonlyArray<Blocker>
  readonly waitsFor?: string | undefined
  readonly etaMs?: number | undefined
  /** The operator must start a node. */
  readonly awaitsOperator: boolean
  readonly sent?:
    | { readonly summary: string; readonly outcome: string; readonly detail?: string | undefined }
    | undefined
}

/** The memory, and what to report. */
export interface Tracking {
  readonly changes: ReadonlyArray<string>
  readonly blockers: ReadonlyArray<Blocker>
  readonly waitsFor: string | undefined
  readonly etaMs: number | undefined
  readonly stepsLeft: number | undefined
  /** How long to wait before the next step. */
  readonly pauseMillis: number
  readonly pace: Pace | undefined
  /** Since when every step was blocked or sent the same change. */
  readonly stall: { readonly summary: string | undefined; readonly sinceMillis: number } | undefined
}

/** Before the first step. */
export const untracked: Tracking = {
  changes: [],
  blockers: [],
  waitsFor: undefined,
  etaMs: undefined,
  stepsLeft: undefined,
  pauseMillis: 0,
  pace: undefined,
  stall: undefined
}

/** An election in the engine blocks for a moment, and etcd says "not yet" for 5 s after a member has connected. */
const blockedAfterMillis = 3000
const repeatingAfterMillis = 20_000

/** Records a step. A problem is reported as a blocker once it has lasted; until then the operation is waiting. */
export const track = (before: Tracking, step: Step, nowMillis: number): Tracking => {
  const { sent, stepsLeft } = step
  const stall = stallAfter(before.stall, step, nowMillis)
  const blockers = lastingBlockers(step, nowMillis - (stall?.sinceMillis ?? nowMillis))
  const needsOperator = step.awaitsOperator || blockers.length > 0
  const pace = needsOperator ? undefined : notePace(before.pace, stepsLeft, nowMillis)
  const isNew = sent?.outcome === "Accepted" && before.changes.at(-1) !== sent.summary
  return {
    changes: isNew ? [...before.changes, sent.summary].slice(-100) : before.changes,
    blockers,
    waitsFor: waitOf(step),
    etaMs: step.blockers.length > 0 ? undefined : (step.etaMs ?? (pace && etaMillis(pace, nowMillis))),
    stepsLeft,
    pauseMillis: pauseAfter(step, { isNew, isBlocked: blockers.length > 0 }),
    pace,
    stall
  }
}

const stallAfter = (stall: Tracking["stall"], { blockers, sent }: Step, nowMillis: number): Tracking["stall"] => {
  if (sent === undefined && blockers.length === 0) return undefined
  return stall !== undefined && stall.summary === sent?.summary
    ? stall
    : { summary: sent?.summary, sinceMillis: nowMillis }
}

const lastingBlockers = ({ blockers, sent }: Step, stalledMillis: number): ReadonlyArray<Blocker> => {
  if (sent === undefined) return stalledMillis >= blockedAfterMillis ? blockers : []
  if (sent.outcome !== "Refused" && stalledMillis < repeatingAfterMillis) return []
  const problem = `cannot ${sent.summary}: ${sent.detail ?? "the engine accepts it, and nothing changes"}`
  return [{ problem, remedy: "the agents keep trying; fix the cause, or cancel with --cancel" }]
}

const waitOf = ({ blockers: [blocker], sent, waitsFor }: Step): string | undefined => {
  if (sent !== undefined) return `"${sent.summary}" to take effect`
  return blocker === undefined ? waitsFor : `this to pass: ${blocker.problem}`
}

const pauseAfter = (
  { sent }: Step,
  { isBlocked, isNew }: { readonly isBlocked: boolean; readonly isNew: boolean }
): number => {
  if (isBlocked) return sent === undefined ? 1000 : 5000
  return sent === undefined || isNew ? 300 : 1000
}
