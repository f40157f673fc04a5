/**
 * How long a server's clients were blocked, and how much one job may move without blocking them for too long.
 *
 * A source serves no client while it deletes the keys that it has migrated. So all its clients wait in proportion to
 * the keys in a job, even those whose slots stay. The time per key depends on the machine and the values, so it is
 * learned from job to job.
 */

/** One probe of a server during a job. */
export interface PauseSample {
  /** When the answer came. */
  readonly atMillis: number
  /** Whether the server said that it holds writes back. */
  readonly isPaused: boolean
}

/**
 * The longest time in which a write had to wait: between two answers without a pause, less the time that a probe takes
 * anyway. `samples` are in the order of time.
 */
export const longestPause = (samples: ReadonlyArray<PauseSample>): number => {
  const open = samples.filter(({ isPaused }) => !isPaused).map(({ atMillis }) => atMillis)
  const gaps = open.slice(1).map((at, index) => at - (open[index] ?? at))
  return gaps.length === 0 ? 0 : Math.max(...gaps) - Math.min(...gaps)
}

/**
 * Keys of the first job from a source, 200 for each millisecond that clients may wait. A busy machine with two cores
 * lets go of 500 to 1000 keys of 100 bytes in a millisecond.
 */
export const firstJobKeys = (pauseMaxMillis: number): number => Math.ceil(200 * pauseMaxMillis)

/** Part of the allowed pause that a job is made for: equal jobs have different pauses. */
const aim = 0.6

/**
 * Keys of the next job from a source, from what its last job moved and how long clients waited: between a quarter and
 * twice of what was allowed before. Clients also wait for the fork of the snapshot and for a busy machine, whatever a
 * job holds: a small job teaches nothing, and jobs do not shrink below a tenth of the first.
 */
export const nextJobKeys = (
  allowed: number,
  job: { readonly keys: number; readonly pauseMillis: number },
  pauseMaxMillis: number
): number => {
  if (job.keys < allowed / 4) return allowed
  const fitting = (job.keys * aim * pauseMaxMillis) / Math.max(job.pauseMillis, 1)
  const least = Math.max(allowed / 4, firstJobKeys(pauseMaxMillis) / 10)
  return Math.ceil(Math.min(Math.max(fitting, least), 2 * allowed))
}

/**
 * Most keys that a slot may have to be moved at all, when jobs may have `allowed`. It cannot be divided, so it gets the
 * benefit of the doubt: twice as much as a job, also after a bad moment.
 */
export const slotKeysMax = (allowed: number, pauseMaxMillis: number): number =>
  2 * Math.max(allowed, firstJobKeys(pauseMaxMillis))
