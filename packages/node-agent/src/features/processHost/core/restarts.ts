/** When a replica that has exited is started again. Times are in ms of a monotonic clock. */

export interface Restarts {
  /** The starts in a row that have failed. */
  readonly failures: number
  /** When the last start was, until it has failed or has proved itself. */
  readonly startedAt?: number | undefined
  readonly notBefore: number
  /** Why the last start failed, if it began no process. */
  readonly cause?: string | undefined
}

export const noFailures: Restarts = { failures: 0, notBefore: 0 }

export const failuresMax = 5

/** A start has failed if the process exits within this time. */
const provenMillis = 30_000

export const afterStart = ({ failures }: Restarts, now: number): Restarts => ({
  failures,
  startedAt: now,
  notBefore: 0
})

/** It goes on after `failuresMax`, because the cause may pass, as a full disk does. */
export const afterFailure = ({ failures }: Restarts, now: number, cause?: string): Restarts => ({
  failures: failures + 1,
  notBefore: now + Math.min(60_000, 250 * 2 ** failures),
  cause
})

/**
 * The coordinator stops a removed replica long before this pause ends. If it does not, the engine may have been wrong,
 * and one more start does no harm.
 */
export const afterRemoval = (now: number): Restarts => ({
  failures: 0,
  notBefore: now + 600_000,
  cause: "its group has removed it"
})

export const afterPoll = (restarts: Restarts, isRunning: boolean, now: number): Restarts => {
  if (restarts.startedAt === undefined) return restarts
  if (!isRunning) return afterFailure(restarts, now)
  return now - restarts.startedAt >= provenMillis ? noFailures : restarts
}

/** A rebuilt replica that has served for this long has shown that the fault did not come along with the data. */
export const probationMillis = 86_400_000
