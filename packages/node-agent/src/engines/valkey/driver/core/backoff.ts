/**
 * When a job that failed is tried again. Each try forks the source, so tries back off, and after a few the moves are
 * given up for a while.
 */
import type { PlacedJob } from "./nextStep.ts"

export interface Backoff {
  readonly failures: number
  /** The cause of the last failure and its remedy, in one sentence. */
  readonly problem: string
  /** On the clock of `nowMillis`. */
  readonly retryAtMillis: number
}

/** Failures in a row after which moves are given up. A failover causes one or two. */
const failuresMax = 4

const firstRetryMillis = 500
const firstRestMillis = 30_000
const longestRestMillis = 900_000

/** The backoff after one more failure. From the fourth failure on, the wait is 30 s, and doubles up to 15 minutes. */
export const afterFailure = (before: Backoff | undefined, problem: string, nowMillis: number): Backoff => {
  const failures = (before?.failures ?? 0) + 1
  const waitMillis =
    failures < failuresMax
      ? firstRetryMillis * 2 ** (failures - 1)
      : Math.min(longestRestMillis, firstRestMillis * 2 ** (failures - failuresMax))
  return { failures, problem, retryAtMillis: nowMillis + waitMillis }
}

/** Whether the moves are given up until `retryAtMillis`, instead of being waited for. */
export const isGivenUp = ({ failures }: Backoff): boolean => failures >= failuresMax

/** What a failed job means for an operator. `detail` is in the server's words. */
export const explainFailure = ({ source, target }: Pick<PlacedJob, "source" | "target">, detail: string): string => {
  const remedy = remedies.find(([pattern]) => pattern.test(detail))?.[1] ?? "the logs of both servers say more"
  return `slots cannot move from ${source.address} to ${target.address} (${detail}): ${remedy}`
}

/**
 * Why a job may be taking long. The source is as it was before the job, so a fork for a migration belongs to an earlier
 * one.
 */
export const explainSlowJob = ({ source, target }: Pick<PlacedJob, "source" | "target">): string =>
  `a migration from ${source.address} to ${target.address} is taking long: ` +
  (source.usage.hasMigrationFork === true
    ? "the source still had the fork of an earlier migration, and cannot fork again until that ends; end that child process with kill -USR1 PID"
    : "it waits while the source writes a snapshot or an AOF, and both servers must answer")

const grantReplication =
  "grant the replication user (primaryuser) +cluster|syncslots +@write +select ~* on every server"

/** The servers give causes as text only. */
const remedies: ReadonlyArray<readonly [RegExp, string]> = [
  [/NOPERM.*'cluster\|migration'/, "grant Coterie's user +cluster|migration on every server"],
  [
    /NOPERM.*'cluster\|(migrateslots|getslotmigrations)'/,
    "grant Coterie's user +cluster|migrateslots +cluster|getslotmigrations on every server"
  ],
  [/NOAUTH|WRONGPASS|AUTH/, "set primaryuser and primaryauth on the source to credentials that the target accepts"],
  [/\bOOM\b|memory/i, "raise maxmemory on the target"],
  [/NOPERM/, grantReplication],
  // A target that refuses a command after the handshake only closes the connection.
  [/Connection lost to target/, `if the target's log says NOPERM, ${grantReplication}`],
  [/connect/i, "check that the two servers reach each other's client port"]
]
