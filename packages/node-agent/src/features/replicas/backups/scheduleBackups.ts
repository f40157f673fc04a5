/**
 * Takes the scheduled backups of this node's voters.
 *
 * Backups matter most when the cluster is unhealthy, so the schedule depends on no coordinator and on no stored timer.
 * Each node backs up its own voters, one at a time, and its own files say when: a backup is due once the newest file of
 * the group's id is as old as the profile's interval.
 *
 * Say `orders` has voters on n1, n2 and n3, and is backed up hourly. Each node writes its own file every hour, so the
 * loss of n1 leaves two. If n2's agent restarts 40 minutes after a backup, it finds the file and waits 20 more. If the
 * voter on n3 moves to n4, n4 has no file and takes one at once. So does every voter after a restore, which gives the
 * group a new id.
 *
 * What must hold:
 *
 * - A file that is suspect or dated in the future does not count (`latestById`). Otherwise a clock that was once a year
 *   ahead would stop the backups.
 * - A replica that is down, hung, damaged or without a leader is skipped, and that is no failure: its health shows the
 *   cause.
 * - A failed backup is retried after 2 s, doubling up to a minute. Only the third failure in a row is reported, because
 *   an election or a restart causes fewer.
 * - The node's report stays current while a backup takes long. The coordinator tells from it whether a group is overdue
 *   (`core/backupState.ts`).
 *
 * `takeBackup.ts` waits for the replica to catch up, `approveBackup.ts` decides whether the file is kept, and
 * `serveBackups.ts` has old ones deleted.
 */
import { monotonicMillis } from "@coterie/membership"
import { Clock, Effect, Result } from "effect"

import { warnOf } from "../../../hosting/replicaFailure.ts"
import type { BackupSummary } from "../model/backupCalls.ts"
import type { ReportedReplica } from "../model/core/lifecycle/ReplicaState.ts"
import { healthOf, isUsable } from "../model/core/replicaHealth.ts"
import type { ReplicaHealth } from "../model/responses.ts"
import type { CheckedHost, HostedBackup } from "../node/checkedHost.ts"
import { latestById, localBackupsOf } from "../node/listBackups.ts"
import type { LocalNode } from "../node/localReplicas.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import type { BackupTaker } from "./takeBackup.ts"

interface Scheduled {
  readonly replica: ReportedReplica
  readonly health: ReplicaHealth
  readonly everyMs: number
  /** When this agent first saw the schedule. The wait for a first backup counts from then. */
  readonly since: number
  readonly takenAt: number | undefined
}

interface Failures {
  readonly count: number
  readonly problem: string
  /** On the monotonic clock. */
  readonly retryAt: number
}

const failuresReported = 3

/** Runs until the scope closes. */
export const scheduleBackups = Effect.fnUntraced(function* (
  node: LocalNode,
  backups: NonNullable<CheckedHost["backups"]>,
  { takeHere, voters }: BackupTaker,
  { nextPoll, reportBackups }: NodeCalls
) {
  const scheduled = new Map<string, Scheduled>()
  const failures = new Map<string, Failures>()
  let files: ReadonlyArray<HostedBackup> = []
  const poll = Effect.gen(function* () {
    const { copyProblem, schedules } = yield* backups.status
    const listing = yield* Effect.result(localBackupsOf(node))
    if (Result.isSuccess(listing)) files = listing.success
    const problem = Result.isFailure(listing) ? listing.failure.message : undefined
    const replicas = schedules.length === 0 ? [] : yield* voters
    const now = yield* Clock.currentTimeMillis
    const latest = latestById(files, now)
    const before = new Map(scheduled)
    scheduled.clear()
    for (const replica of replicas) {
      const { id = "", profile } = replica.spec ?? {}
      const everyMs = schedules.find((one) => one.profile === profile)?.everyMs
      const since = before.get(id)?.since ?? now
      const takenAt = latest.get(id)?.takenAt
      const health = healthOf(replica, node.marks.current())
      if (everyMs !== undefined) scheduled.set(id, { replica, health, everyMs, since, takenAt })
    }
    for (const id of failures.keys()) if (!isDue(scheduled.get(id), now)) failures.delete(id)
    reportBackups({
      ...summaryOf(latest, scheduled, (id) => problem ?? lastingProblem(failures.get(id))),
      profiles: schedules.map(({ isCopying = false, profile }) => ({ profile, isCopying })),
      copyProblem
    })
    yield* Effect.fromResult(listing)
  })
  const takeIfDue = Effect.fnUntraced(function* ([id, { replica }]: readonly [string, Scheduled]) {
    const { count = 0, retryAt = -Infinity } = failures.get(id) ?? {}
    if (!isDue(scheduled.get(id), yield* Clock.currentTimeMillis) || (yield* monotonicMillis) < retryAt) return false
    const result = yield* Effect.result(takeHere(replica))
    if (result._tag === "Success") failures.delete(id)
    else {
      const problem = result.failure.message
      const pause = Math.min(2000 * 2 ** count, 60_000)
      failures.set(id, { count: count + 1, problem, retryAt: (yield* monotonicMillis) + pause })
      yield* Effect.logWarning("a backup failed", {
        group: replica.group,
        failure: result.failure._tag,
        detail: problem
      })
    }
    return true
  })
  const takeDue = Effect.suspend(() => Effect.forEach([...scheduled], takeIfDue))
  const keepPolling = Effect.forever(Effect.andThen(nextPoll, Effect.ignore(poll)))
  yield* poll.pipe(
    Effect.andThen(Effect.raceFirst(takeDue, keepPolling)),
    Effect.flatMap((tried) => (tried.includes(true) ? Effect.void : nextPoll)),
    Effect.catch((failure) => Effect.andThen(warnOf("cannot list the backups")(failure), nextPoll)),
    Effect.forever,
    Effect.forkScoped
  )
})

const isDue = (one: Scheduled | undefined, now: number): boolean =>
  one?.replica.follows !== undefined && isUsable(one.health) && now - (one.takenAt ?? -Infinity) >= one.everyMs

const lastingProblem = (failures: Failures | undefined) =>
  (failures?.count ?? 0) < failuresReported ? undefined : failures?.problem

const summaryOf = (
  latest: ReadonlyMap<string, HostedBackup>,
  scheduled: ReadonlyMap<string, Scheduled>,
  problemOf: (id: string) => string | undefined
): BackupSummary => {
  const file = [...latest.values()].find(({ id, unchecked }) => unchecked !== undefined && scheduled.has(id))
  return {
    latest: Object.fromEntries([...latest.values()].map(({ id, takenAt }) => [id, takenAt])),
    scheduled: Object.fromEntries(
      [...scheduled].map(([id, { everyMs, replica, since }]) => [
        id,
        { group: replica.group, everyMs, since, problem: problemOf(id) }
      ])
    ),
    unchecked: file && `${file.group}: ${file.unchecked}`
  }
}
