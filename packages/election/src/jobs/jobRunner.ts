/** The jobs of one process: gives each tick an election of its own, and ends them in order when the process stops. */
import { Cause, Deferred, Duration, Effect, Exit, Fiber, Layer, Predicate, References } from "effect"

import { LeaderLease } from "../LeaderLease.ts"
import { untilKnown } from "../leadership/untilKnown.ts"
import type { Leading } from "../lead/promiseWork.ts"
import { LeaseElection } from "../LeaseElection.ts"
import { LeaseStore } from "../LeaseStore.ts"
import { type Ending, signed } from "./core/runs.ts"
import type { Tick } from "./core/ticks.ts"
import { makeTick } from "./jobRecord.ts"
import { findRecorded, type NotRun, runTick } from "./runTick.ts"
import { fieldsOf } from "./tickFields.ts"
import { makeTickLease, type TickLease } from "./tickLease.ts"

/** Where a tick ran: in this call, or in another call or process. `skipped` always comes with a warning. */
export type RunResult = "here" | "elsewhere" | "skipped"

/** The checked options of `openJobs`. */
export interface RunnerSettings {
  readonly self: string
  readonly lease: Duration.Duration
  readonly handOver: Duration.Duration
}

/** A job. It is never interrupted, only told by its `signal`. */
type Job<E> = (leading: Leading) => Effect.Effect<unknown, E>

/** A call of `runOnce` that has not returned. */
interface Call {
  readonly tick: Tick
  readonly controller: AbortController
  readonly returned: Deferred.Deferred<void>
  isRunning: boolean
}

/** What the calls of one process share. */
interface Runner extends RunnerSettings {
  readonly store: LeaseStore["Service"]
  /** Oldest first. */
  readonly calls: Set<Call>
  readonly stopping: Deferred.Deferred<void>
  /** Completes when a stop no longer waits for jobs. */
  readonly abandoned: Deferred.Deferred<void>
}

/** After a stop, a tick has this long to be recorded. That is enough if the job's lease is free. */
const lastChance = Duration.seconds(1)

/** Runs jobs by the leases in a store that keeps notes. It makes no call to the store between ticks. */
export const makeJobRunner = Effect.fnUntraced(function* (settings: RunnerSettings) {
  const store = yield* LeaseStore
  const [stopping, abandoned] = [yield* Deferred.make<void>(), yield* Deferred.make<void>()]
  const runner: Runner = { ...settings, store, stopping, abandoned, calls: new Set() }
  const { calls, handOver, self } = runner

  /** `name` is that of the job's lease. Fails as the job does. */
  const runOnce = Effect.fnUntraced(function* <E>(name: string, period: Duration.Duration, job: Job<E>) {
    const tick = signed(yield* makeTick(name, period), self)
    if (Deferred.isDoneUnsafe(abandoned)) return yield* report(tick, stopped)
    const call: Call = { tick, controller: new AbortController(), returned: Deferred.makeUnsafe(), isRunning: false }
    calls.add(call)
    const answer = Deferred.isDoneUnsafe(stopping) ? watchOthers(tick) : takePart(runner, call, job)
    return yield* answer.pipe(
      Effect.provideService(LeaseStore, store),
      Effect.ensuring(Effect.sync(() => calls.delete(call))),
      Effect.ensuring(Deferred.succeed(call.returned, undefined))
    )
  })

  const untilReturned = (some: Iterable<Call>) =>
    Effect.suspend(() => Effect.forEach([...some], ({ returned }) => Deferred.await(returned)))

  /** Running jobs get `handOver` to end, and as long again after their signal. */
  const stop = Effect.gen(function* () {
    yield* Deferred.succeed(stopping, undefined)
    const begun = [...calls]
    yield* Effect.timeoutOption(untilReturned(begun), handOver)
    for (const { controller } of begun) controller.abort()
    yield* Effect.timeoutOption(untilReturned(begun), handOver)
    yield* Deferred.succeed(abandoned, undefined)
    yield* untilReturned(calls)
  })

  return { runOnce, stop }
})

const stopped = { _tag: "Skipped", reason: "this process is stopping, and saw no other process run it" } as const

const report = (tick: Tick, result: NotRun): Effect.Effect<RunResult> =>
  result._tag === "Elsewhere"
    ? Effect.succeed("elsewhere")
    : Effect.as(Effect.logWarning("the job was skipped", { ...fieldsOf(tick), reason: result.reason }), "skipped")

/** A scheduler goes on ticking while its process stops. Such a tick is left to the other processes. */
const watchOthers = (tick: Tick): Effect.Effect<RunResult, never, LeaseStore> =>
  untilKnown(findRecorded(tick)).pipe(
    Effect.timeoutOrElse({ duration: lastChance, orElse: () => Effect.succeed(stopped) }),
    Effect.flatMap((result) => report(tick, result))
  )

const takePart = Effect.fnUntraced(function* <E>(runner: Runner, call: Call, job: Job<E>) {
  const { tick } = call
  // A process whose clock is late needs no election.
  const recorded = yield* findRecorded(tick)
  if (recorded !== undefined) return yield* report(tick, recorded)

  const lease = makeTickLease(tick.job, runner.lease)
  const ofJob = () => [...runner.calls].filter((other) => other.tick.job === tick.job)
  let exit: Exit.Exit<unknown, E> = Exit.void
  const result = yield* runTick({
    tick,
    lease,
    run: runJob(runner, call, lease, (leading) =>
      Effect.onExit(job(leading), (ended) => Effect.sync(() => void (exit = ended)))
    ),
    giveUp: Deferred.await(runner.stopping).pipe(
      Effect.andThen(Effect.sleep(Duration.min(lastChance, runner.handOver))),
      Effect.as(stopped.reason)
    ),
    isRunningHere: () => ofJob().some(({ isRunning }) => isRunning),
    isQueued: () => ofJob()[0] !== call
  }).pipe(Effect.ensuring(lease.release), Effect.provide(electionFor(runner, tick.job, lease), { local: true }))

  if (result._tag === "Elsewhere" || result._tag === "Skipped") return yield* report(tick, result)
  return yield* Effect.as(exit, "here" as const)
})

const electionFor = ({ lease: ttl, self, store }: Runner, name: string, lease: TickLease) =>
  LeaseElection.layer({ self, name, ttl, poll: Math.min(500, Duration.toMillis(ttl) / 20) }).pipe(
    Layer.provide(Layer.succeed(LeaseStore, lease.wrap(store))),
    // Each run is logged, which says more than "this node leads".
    Layer.provide(Layer.succeed(References.MinimumLogLevel, "Warn"))
  )

/** Runs the job, and logs how it ended. If the lease is lost, this aborts the job's signal and still waits for the job. */
const runJob = Effect.fnUntraced(function* <E>(runner: Runner, call: Call, lease: TickLease, job: Job<E>) {
  const { check, term } = yield* LeaderLease
  const runSync = Effect.runSyncWith(yield* Effect.context())
  const { controller, tick } = call
  const { signal } = controller
  const fields = { ...fieldsOf(tick), token: term }
  const logged = Effect.gen(function* () {
    const [took, exit] = yield* Effect.timed(Effect.exit(job({ signal, token: term, check: () => runSync(check) })))
    call.isRunning = false
    const timed = { ...fields, durationMillis: Math.round(Duration.toMillis(took)) }
    if (signal.aborted) return yield* Effect.as(Effect.logWarning("the job was interrupted", timed), interrupted)
    if (Exit.isSuccess(exit)) return yield* Effect.as(Effect.logInfo("the job succeeded", timed), succeeded)
    yield* Effect.logError("the job failed", timed, exit.cause)
    return failed(Cause.squash(exit.cause))
  })
  const abandon = Effect.gen(function* () {
    yield* Deferred.await(runner.abandoned)
    // A release would let the next run start beside this one at once.
    lease.abandon()
    yield* Effect.logWarning("the job ignores its signal, and is no longer waited for", fields)
    return interrupted
  })
  call.isRunning = true
  const running = yield* Effect.forkDetach(logged)
  const ended = Effect.raceFirst(Fiber.join(running), abandon)
  return yield* Effect.onInterrupt(ended, () => Effect.andThen(Effect.sync(() => controller.abort()), ended))
})

const succeeded: Ending = { outcome: "succeeded" }
const interrupted: Ending = { outcome: "interrupted" }

/** Only a message is kept. Other values may be large, or hold the job's data. */
const failed = (thrown: unknown): Ending => {
  const message = Predicate.hasProperty(thrown, "message") ? thrown.message : thrown
  return { outcome: "failed", ...(typeof message === "string" && message !== "" && { error: message }) }
}
