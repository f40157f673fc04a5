/**
 * Decides whether a tick of a scheduled job still has to run, given the last tick that a leader recorded.
 *
 * Each process has its own scheduler, so one tick is seen several times, at slightly different moments. Suppose that an
 * hourly job is due at 12:00. The leader a records the tick, runs the job, and stops. b takes over, and its clock is 20
 * s behind, so its scheduler fires only now. b must see that its tick is the one that a has recorded, though the two
 * times differ.
 *
 * So two ticks less than half a period apart count as one, and a tick is recorded before its job runs. A crash between
 * the two loses that run, but no tick runs twice.
 *
 * Timers that started at different moments tick all through the period, and that rule alone would let two of them run
 * in each. So a tick that comes early counts as if it had come on time: after runs at 12:00 and 12:36, the next one is
 * measured from 13:00. Callers on a cron schedule lose nothing by that, because none of their ticks counts as later
 * than their latest clock has seen it.
 *
 * Unlike the election, this compares the wall clocks of different machines. They must differ by less than half a
 * period.
 */

/** One time at which a job is due, as one process saw it. */
export interface Tick {
  readonly job: string
  /** By the wall clock of that process. */
  readonly atMillis: number
  /** 0 for a manual run, which belongs to no schedule. */
  readonly periodMillis: number
  /** Random, so that a process recognizes its own write after the store's answer was lost. */
  readonly id: string
  /** In a recorded tick: how long before its time it came. */
  readonly earlyMillis?: number
  /** How long it may wait to run, if that is not its period. It is not recorded. */
  readonly lastsMillis?: number
  /** It passed before this process started. It is due only after an earlier tick of the record. This is not recorded. */
  readonly isPast?: boolean
}

/** What a schedule knows of a tick. */
export type Due = Pick<Tick, "atMillis" | "isPast" | "lastsMillis">

/** How long a tick may wait to run. */
export const lifetimeOf = ({ lastsMillis, periodMillis }: Tick): number => lastsMillis ?? periodMillis

/** Whether an operator has asked for this run. It uses up no tick of the schedule. */
export const isManual = ({ periodMillis }: Tick): boolean => periodMillis === 0

/** A manual run is recorded as the tick of a job with this name. */
export const manualEntryOf = (job: string): string => `${job}#manual`

/**
 * - `due`: record the tick, then run the job.
 * - `dueDespiteFuture`: the same, but the last tick lies in the future, so a clock is or was wrong.
 * - `done`: this tick or a later one is recorded.
 * - `expired`: the tick has not run, and its lifetime is over.
 */
export type Verdict = "due" | "dueDespiteFuture" | "done" | "expired"

/** Judges a tick by the recorded ones. `nowMillis` is the wall clock of the process that holds it. */
export const judgeTick = (record: ReadonlyArray<Tick>, tick: Tick, nowMillis: number): Verdict => {
  const last = record.find(({ job }) => job === tick.job)
  const halfMillis = tick.periodMillis / 2
  const isCovered = last !== undefined && last.id !== tick.id && !isBefore(onTime(last, tick), tick)
  const isFuture = isCovered && last.atMillis >= Math.max(tick.atMillis, nowMillis) + halfMillis
  if (tick.isPast === true ? isCovered || last === undefined : isCovered && !isFuture) return "done"
  if (nowMillis - tick.atMillis >= lifetimeOf(tick)) return "expired"
  return isFuture ? "dueDespiteFuture" : "due"
}

/** The recorded tick as if it had come on time. After a change of the period, its old schedule no longer counts. */
const onTime = (last: Tick, { periodMillis }: Tick): Tick =>
  last.periodMillis === periodMillis ? { ...last, atMillis: last.atMillis + (last.earlyMillis ?? 0) } : last

/**
 * A tick is on time after this share of the period. The rest lets an early tick be forgotten, and keeps a monthly job
 * with a period of 31 days from losing a tick.
 */
const onTimeShare = 0.98

/** A tick that is due, as it is recorded. */
export const asRecorded = (record: ReadonlyArray<Tick>, tick: Tick): Tick => {
  const last = record.find(({ job }) => job === tick.job)
  if (last?.id === tick.id) return last
  if (last?.periodMillis !== tick.periodMillis || last.atMillis > tick.atMillis) return tick
  const earlyMillis = Math.floor(onTime(last, tick).atMillis + onTimeShare * tick.periodMillis - tick.atMillis)
  return earlyMillis > 0 ? { ...tick, earlyMillis } : tick
}

/**
 * Whether these are two ticks of the schedule, and not one tick as two clocks or two calls saw it. After a change of
 * the period the shorter one counts, or the last hourly run would pass for the first daily one.
 */
export const isBefore = (earlier: Tick, tick: Tick): boolean =>
  earlier.atMillis <= tick.atMillis - Math.min(earlier.periodMillis, tick.periodMillis) / 2

/** Whether the record has a later tick of this job, and so no longer shows whether this one has run. */
export const isOvertaken = (record: ReadonlyArray<Tick>, tick: Tick): boolean =>
  record.some((last) => last.job === tick.job && isBefore(tick, last))
