/** Backs up a voter that may serve, once it has caught up. */
import { Membership } from "@coterie/membership"
import { Clock, Effect, FiberSet, Schedule, Semaphore } from "effect"

import { Failed, Refused, type ReplicaFailure, toSentence } from "../../../hosting/replicaFailure.ts"
import { delegate } from "../../../peers/delegate.ts"
import { gather, livingAgents } from "../../../peers/gather.ts"
import { Overrides } from "../../drain/Overrides.ts"
import type { InspectingNode } from "../health/Inspector.ts"
import { runningBackupsCall, takeBackupCall } from "../model/backupCalls.ts"
import { knowledgeOf, mayServe } from "../model/core/lifecycle/mayServe.ts"
import { isSame, type Named } from "../model/core/Named.ts"
import { describeHealth, healthOf, isUsable } from "../model/core/replicaHealth.ts"
import type { RunningBackup } from "../model/responses.ts"
import { asListed } from "../node/listBackups.ts"
import type { LocalNode } from "../node/localReplicas.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import type { LastReports } from "../state/lastReports.ts"
import { approveBackup, timesFullOf } from "./approveBackup.ts"

export type BackupTaker = Effect.Success<ReturnType<typeof serveBackupTaker>>

/** Serves until the scope closes. */
export const serveBackupTaker = Effect.fnUntraced(function* (
  node: InspectingNode,
  calls: NodeCalls,
  { reportOf }: LastReports
) {
  const { self } = yield* Membership
  const { required } = yield* Overrides
  const run = yield* FiberSet.makeRuntimePromise()
  const turn = yield* Semaphore.make(1)
  const voters = Effect.map(
    reportOf(self, () => ({ maxAgeMillis: 500 })),
    ({ groupReports }) =>
      [...groupReports.values()].flatMap(({ replicas }) =>
        replicas.filter((one) => mayServe({ ...one, isRunning: true }, knowledgeOf(replicas, node.ended.ends)))
      )
  )
  const { runningOf, track } = yield* serveProgress
  const take = Effect.fnUntraced(function* (named: Named, progress: Progress) {
    const { backups } = node.host
    if (backups === undefined) return yield* new Refused({ message: "the host takes no backups" })
    // The driver reads only the replica that has a view.
    const replica = (yield* voters).find(isSame(named))
    if (replica?.view === undefined)
      return yield* new Refused({ message: "the replica does not respond, or may not serve" })
    const health = healthOf(replica, node.marks.current())
    if (!isUsable(health)) return yield* new Refused({ message: describeHealth("the replica", health) })
    const before = { backupsOf: calls.backupsOf, timesFull: yield* timesFullOf(node) }
    yield* catchUp(node, replica.group)
    progress.stage = "writing"
    const file = yield* backups.take(
      replica,
      (draft) => {
        progress.stage = "checking"
        return run(approveBackup(node, replica, draft, before))
      },
      (bytes) => void (progress.writtenBytes = bytes)
    )
    yield* Effect.logInfo("took a backup", { event: "replicas.backup", group: file.group, backup: file.name })
    return asListed(file, self, yield* Clock.currentTimeMillis)
  }, turn.withPermits(1))
  const takeHere = (named: Named) => track(named.group, (progress) => take(named, progress))
  return {
    runningOf,
    /** This node's voters, running or not. */
    voters,
    takeHere,
    // Without keys anyone could send the call, so it is refused wherever a drain is.
    takeAt: yield* delegate(takeBackupCall, (named) =>
      Effect.andThen(required, toSentence(whileResponsive(node, takeHere(named))))
    )
  }
})

interface Progress {
  readonly group: string
  stage: (typeof RunningBackup.Type)["stage"]
  writtenBytes: number
}

const serveProgress = Effect.gen(function* () {
  const { members, self } = yield* Membership
  const running = new Set<Progress>()
  const runningAt = yield* delegate(runningBackupsCall, ({ group }) =>
    Effect.sync(() =>
      [...running]
        .filter((one) => one.group === group)
        .map(({ stage, writtenBytes }) => ({ node: self, stage, writtenBytes }))
    )
  )
  return {
    track: <A>(group: string, work: (progress: Progress) => Effect.Effect<A, ReplicaFailure>) =>
      Effect.suspend(() => {
        const progress: Progress = { group, stage: "waiting", writtenBytes: 0 }
        running.add(progress)
        return Effect.ensuring(
          work(progress),
          Effect.sync(() => running.delete(progress))
        )
      }),
    /** The backups of a group that any node is taking now. */
    runningOf: Effect.fnUntraced(function* (group: string) {
      const { answers } = yield* gather(livingAgents(yield* members), (agent) => runningAt(agent, { group }))
      return answers.flatMap(({ value }) => value)
    })
  }
})

/** A write to a share that hangs never returns, but the caller must go on to another node. */
const whileResponsive = <A>({ host }: LocalNode, work: Effect.Effect<A, ReplicaFailure>) => {
  const probe = (host.backups?.list ?? Effect.succeed([])).pipe(
    Effect.catch((failure) => (failure._tag === "DiskUnavailable" ? Effect.fail(failure) : Effect.void))
  )
  return Effect.andThen(probe, Effect.raceFirst(work, Effect.forever(Effect.delay(probe, "5 seconds"))))
}

/** Waits until the local replica has every write that was acknowledged before. */
const catchUp = Effect.fnUntraced(
  function* ({ engine }: LocalNode, group: string) {
    const { confirmed, readable } = engine.session().groups ?? {}
    if (confirmed === undefined || readable === undefined)
      return yield* new Failed({ message: "the engine does not say" })
    const wanted = yield* confirmed(group)
    yield* Effect.repeat(readable(group), {
      until: ({ position = -1 }) => position >= wanted,
      schedule: Schedule.spaced("20 millis")
    })
  },
  Effect.mapError((why) => new Failed({ message: `cannot confirm that the replica has caught up: ${why.message}` })),
  Effect.timeoutOrElse({
    duration: "15 seconds",
    orElse: () => Effect.fail(new Failed({ message: "the replica has not caught up" }))
  })
)
