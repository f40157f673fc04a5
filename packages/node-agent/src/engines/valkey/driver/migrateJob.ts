/** One job: starts a migration, follows the job to its end, and measures how long the source's clients wait. */
import { monotonicMillis } from "@coterie/membership"
import { Data, Duration, Effect, Schedule } from "effect"

import { areInShardOf, type ClusterView } from "./core/clusterView.ts"
import { stepIn } from "./core/migrationSteps.ts"
import type { PlacedJob } from "./core/nextStep.ts"
import { longestPause, type PauseSample } from "./core/pause.ts"
import { hasEnded, type Migration, readInfo, textOf } from "./core/replies.ts"
import { formatSlots } from "./core/slots.ts"
import { startMigration } from "./migrationDialects.ts"
import { type AbortReason, startSteps, type StepClock } from "./migrationMetrics.ts"
import type { ClusterUnreachable } from "./readCluster.ts"
import type { Send } from "./ValkeyClient.ts"
import type { ValkeyEvent } from "./ValkeyEvent.ts"

export interface JobWorld {
  readonly send: Send
  readonly observe: Effect.Effect<ClusterView, ClusterUnreachable>
  readonly publish: (event: ValkeyEvent) => Effect.Effect<void>
}

export interface JobEnd {
  readonly job: PlacedJob
  /** Why the slots stay; undefined when they moved. */
  readonly failure: string | undefined
  readonly pauseMillis: number
  /** The cluster once the slots have moved. */
  readonly after?: ClusterView
}

/** Time between two polls of the job. */
const jobInterval = Duration.millis(50)

/** Time between two probes of whether the source holds clients back. */
const pauseInterval = Duration.millis(10)

/** How long a job may take. It usually takes less than a second; behind a snapshot to disk it waits for that. */
const jobDeadline = Duration.minutes(10)

/** How long the primaries may take to hear of a new owner. The cluster bus tells most of them in milliseconds. */
const gossipDeadline = Duration.seconds(10)

/** Carries the job out and says how it ended; it does not fail. */
export const migrateJob: (world: JobWorld, job: PlacedJob) => Effect.Effect<JobEnd> = Effect.fn("Valkey.migrate")(
  function* (world, job) {
    const told = {
      from: job.source.address,
      to: job.target.address,
      slots: formatSlots(job.slots),
      count: job.slots.length,
      keys: job.keys
    }
    yield* world.publish({ _tag: "MigrationStarted", ...told })
    const samples: Array<PauseSample> = []
    const [took, end] = yield* handOver(world, job).pipe(
      Effect.timed,
      Effect.raceFirst(samplePauses(world.send, job.source.address, samples))
    )
    const { failure } = end
    const pauseMillis = Math.max(longestPause(samples), end.pauseMillis)
    yield* world.publish(
      failure === undefined
        ? { _tag: "MigrationCompleted", ...told, tookMillis: Duration.toMillis(took), pauseMillis }
        : { _tag: "MigrationFailed", ...told, detail: failure }
    )
    return { ...end, job, pauseMillis }
  }
)

/** The slots have moved when most primaries say so. */
const handOver = Effect.fnUntraced(function* (world: JobWorld, job: PlacedJob): Effect.fn.Return<Omit<JobEnd, "job">> {
  const steps = yield* startSteps
  return yield* Effect.matchEffect(runSteps(world, job, steps), {
    onSuccess: (moved) => Effect.as(steps.done, { ...moved, failure: undefined }),
    onFailure: (error) =>
      Effect.as(steps.abort(abortReasonOf(error)), {
        failure: error._tag === "TimeoutError" ? "the migration did not end within 10 minutes" : error.message,
        pauseMillis: 0
      })
  })
})

/** Fails when the slots stay. */
const runSteps = Effect.fnUntraced(function* ({ observe, send }: JobWorld, job: PlacedJob, steps: StepClock) {
  const migration = yield* startMigration(send, job)
  const follow = Effect.tap(migration.read, (found) =>
    found === undefined || hasEnded(found) ? Effect.void : steps.reach(stepIn(found.state))
  )
  const ended = yield* Effect.repeat(follow, {
    schedule: Schedule.spaced(jobInterval),
    until: (found) => found === undefined || hasEnded(found)
  }).pipe(Effect.timeout(jobDeadline))
  if (ended?.state === "success") yield* steps.reach("confirm")
  // The list is in the server's memory only, and "failed" does not prove that the slots stayed: the owners decide.
  const hasMoved = (view: ClusterView) => areInShardOf(view, job.slots, job.target.id)
  const after = yield* Effect.repeat(observe, {
    schedule: Schedule.upTo(Schedule.spaced(jobInterval), { duration: gossipDeadline }),
    until: (view) => hasMoved(view) || ended?.state !== "success"
  })
  if (!hasMoved(after)) return yield* new SlotsStay({ job: ended })
  return { after, pauseMillis: yield* migration.pauseMillis }
})

/** The migration has ended, and most primaries name the old owner. */
class SlotsStay extends Data.TaggedError("SlotsStay")<{ readonly job: Migration | undefined }> {
  override get message(): string {
    if (this.job === undefined) return "the server forgot the job"
    const { message, state } = this.job
    return state === "success" ? "it has completed, but most primaries name the old owner" : `${state}: ${message}`
  }
}

const abortReasonOf = (error: Effect.Error<ReturnType<typeof runSteps>>): AbortReason => {
  switch (error._tag) {
    case "SlotsStay":
      if (error.job === undefined) return "forgotten"
      return error.job.state === "failed" || error.job.state === "cancelled" ? error.job.state : "timeout"
    case "ValkeyCommandFailed":
      return error.isRefusal ? "refused" : "unreachable"
    case "ClusterUnreachable":
      return "unreachable"
    case "TimeoutError":
      return "timeout"
  }
}

/** Keeps probing whether the source answers and lets clients write, until it is interrupted. */
const samplePauses = (send: Send, address: string, samples: Array<PauseSample>): Effect.Effect<never> =>
  send(address, "INFO", "clients").pipe(
    Effect.flatMap((info) =>
      Effect.map(monotonicMillis, (atMillis) => {
        const isPaused = (readInfo(textOf(info), "paused_actions") ?? "none") !== "none"
        samples.push({ atMillis, isPaused })
      })
    ),
    Effect.ignore,
    Effect.andThen(Effect.sleep(pauseInterval)),
    Effect.forever
  )
