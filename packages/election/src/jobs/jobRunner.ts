/** The jobs of one process: gives each tick an election of its own, and ends them in order when the process stops. */
import { checkOptions } from "@coterie/membership/internal/options"
import { Cause, Deferred, Duration, Effect, Exit, Fiber, Predicate } from "effect"

import { DeathProofs } from "../deaths/DeathProofs.ts"
import type { Witness } from "../deaths/Witness.ts"
import type { Leading } from "../lead/promiseWork.ts"
import { LeaderLease } from "../leadership/LeaderLease.ts"
import { untilKnown } from "../leadership/untilKnown.ts"
import { LeaseStore } from "../stores/LeaseStore.ts"
import { contend } from "../strategies/lease/LeaseElection.ts"
import { LeaseElectionOptions } from "../strategies/lease/LeaseElectionOptions.ts"
import { type Ending, signed } from "./core/runs.ts"
import type { Due, Tick } from "./core/ticks.ts"
import { readTicks } from "./jobNotes.ts"
import { findRecorded, type NotRun, recordOutcome } from "./recordTick.ts"
import { makeTick, runTick } from "./runTick.ts"
import { makeSharedPolls, type NextPoll, readingAt } from "./sharedPolls.ts"
import { fieldsOf } from "./tickFields.ts"
import { makeTickLease, type TickLease } from "./tickLease.ts"

/** Where a tick ran: in this call, or in another call or process. `skipped` always comes with a warning. */
export type RunResult = "here" | "elsewhere" | "skipped"

/** The checked options of an application's jobs. */
export interface RunnerSettings {
  readonly self: string
  readonly lease: Duration.Duration
  readonly handOver: Duration.Duration
  /** Lets several runners poll the store together. */
  readonly nextPoll?: NextPoll
  /** From `jobsWitness`. Without it, each tick offers a proof of its own. */
  readonly witness?: Witness
}

/** A job. Only its `signal` can end it, because it may stand for a promise. */
export type Job = (leading: Leading) => Effect.Effect<unknown, unknown, LeaderLease>

/** A call of `runOnce` that has not returned. */
interface Call {
  readonly tick: Tick
  readonly job: Job
  readonly timeout: Duration.Duration | undefined
  readonly lease: TickLease
  readonly controller: AbortController
  readonly returned: Deferred.Deferred<void>
  /** The job, once it has started. */
  run?: "running" | Exit.Exit<unknown, unknown>
  /** Set once the job has outlasted its timeout. */
  timedOut?: Error
}

/** What the calls of one process share. */
interface Runner extends RunnerSettings {
  /** Oldest first. */
  readonly calls: Set<Call>
  readonly electionOptions: TickElectionOptions
  readonly nextPoll: NextPoll
  readonly stopping: Deferred.Deferred<void>
  /** Completes when a stop waits no longer. */
  readonly stopped: Deferred.Deferred<void>
}

/** After a stop, a tick has this long to be recorded. That is enough if the job's lease is free. */
const lastChance = Duration.seconds(1)

const pollMillisOf = (lease: Duration.Duration): number => Math.min(500, Duration.toMillis(lease) / 20)

const leftToOthers = {
  _tag: "Skipped",
  reason: "this process is stopping, and saw no other process run it"
} as const

const lostBeforeStart = {
  _tag: "Skipped",
  reason: "this process recorded the tick, but lost the job's lease before the job could start"
} as const

/** Runs jobs by their leases in the store. It makes no call to the store between ticks. */
export const makeJobRunner = Effect.fnUntraced(function* (settings: RunnerSettings) {
  const store = yield* LeaseStore
  const stopping = yield* Deferred.make<void>()
  const stopped = yield* Deferred.make<void>()
  // A little sooner, so that an election's read is waiting when the shared poll comes.
  const electionOptions = yield* tickElectionOptions(settings.self, settings.lease, 0.8 * pollMillisOf(settings.lease))
  const runner: Runner = {
    nextPoll: makeSharedPolls(),
    ...settings,
    electionOptions,
    stopping,
    stopped,
    calls: new Set()
  }
  const { calls, handOver } = runner

  /** `name` is that of the job's lease, and a `period` of zero asks for a manual run. Fails as the job does. */
  const runOnce = Effect.fnUntraced(function* (
    name: string,
    period: Duration.Duration,
    job: Job,
    { due, timeout }: { readonly due?: Due | undefined; readonly timeout?: Duration.Duration | undefined }
  ) {
    const tick = signed({ ...(yield* makeTick(name, period)), ...due }, settings.self)
    if (Deferred.isDoneUnsafe(stopped)) return yield* report(tick, leftToOthers)
    const lease = makeTickLease(name, settings.lease)
    const call: Call = {
      tick,
      job,
      timeout,
      lease,
      controller: new AbortController(),
      returned: Deferred.makeUnsafe()
    }
    calls.add(call)
    const decide = Deferred.isDoneUnsafe(stopping) ? watchOthers(tick) : takePart(runner, call)
    // A job may still be running then, and a release would let the next run start beside it at once.
    const abandon = Effect.andThen(Deferred.await(stopped), lease.abandon)
    return yield* Effect.raceFirst(decide, Effect.as(abandon, leftToOthers)).pipe(
      Effect.flatMap((notRun) => answer(call, notRun)),
      Effect.provideService(LeaseStore, store),
      Effect.ensuring(Effect.sync(() => calls.delete(call))),
      Effect.ensuring(Deferred.succeed(call.returned, undefined))
    )
  })

  /** Running jobs get `handOver` to end, and as long again after their signal. */
  const stop = Effect.gen(function* () {
    yield* Deferred.succeed(stopping, undefined)
    yield* Effect.timeoutOption(untilReturned(calls), handOver)
    for (const { controller } of calls) controller.abort()
    yield* Effect.timeoutOption(untilReturned(calls), handOver)
    yield* Deferred.succeed(stopped, undefined)
    yield* untilReturned(calls)
  })

  return { runOnce, stop }
})

/** Waits for the calls of this moment. A scheduler may add new ones for ever. */
const untilReturned = (calls: ReadonlySet<Call>): Effect.Effect<unknown> =>
  Effect.forEach([...calls], ({ returned }) => Deferred.await(returned))

const answer = ({ run, tick }: Call, notRun: NotRun | undefined): Effect.Effect<RunResult, unknown> => {
  if (run === undefined) return report(tick, notRun ?? leftToOthers)
  if (run !== "running") return Effect.as(run, "here")
  return Effect.as(Effect.logWarning(ignoresSignal, fieldsOf(tick)), "here")
}

const report = (tick: Tick, notRun: NotRun): Effect.Effect<RunResult> =>
  notRun._tag === "Elsewhere"
    ? Effect.succeed("elsewhere")
    : Effect.as(Effect.logWarning("the job was skipped", { ...fieldsOf(tick), reason: notRun.reason }), "skipped")

/** A scheduler goes on ticking while its process stops. Such a tick is left to the other processes. */
const watchOthers = (tick: Tick): Effect.Effect<NotRun, never, LeaseStore> =>
  Effect.timeoutOrElse(untilKnown(findRecorded(tick)), {
    duration: lastChance,
    orElse: () => Effect.succeed(leftToOthers)
  })

/** Undefined if the job was started here. */
const takePart = Effect.fnUntraced(function* (runner: Runner, call: Call) {
  const { lease, tick } = call
  const store = yield* LeaseStore
  // Now, so that it shares the round trip of the next read.
  const firstRead = yield* Effect.forkChild(store.read(tick.job), { startImmediately: true })
  let knownTicks = yield* Effect.orElseSucceed(readTicks(tick.job), () => undefined)
  // A process whose clock is late needs no election.
  const recorded = knownTicks && (yield* findRecorded(tick, knownTicks))
  if (recorded !== undefined) return recorded

  const ofJob = () => [...runner.calls].filter((other) => other.tick.job === tick.job)
  // After a wait, the store may have been restored, and the same version may stand for other ticks.
  const poll = Effect.suspend(() => ((knownTicks = undefined), runner.nextPoll(pollMillisOf(lease.length))))
  const election = yield* tickElection(
    { ...runner.electionOptions, name: tick.job },
    readingAt(Fiber.join(firstRead), poll, lease.wrap(store)),
    runner.witness ?? (yield* DeathProofs)
  )
  const result = yield* runTick({
    tick,
    lease,
    election,
    knownTicks: () => knownTicks,
    run: runJob(runner, call),
    nextPoll: runner.nextPoll,
    giveUp: Deferred.await(runner.stopping).pipe(
      Effect.andThen(Effect.sleep(Duration.min(lastChance, runner.handOver))),
      Effect.as(leftToOthers.reason)
    ),
    isRunningHere: () => ofJob().some(({ run }) => run === "running"),
    isQueued: () => ofJob()[0] !== call
  }).pipe(Effect.ensuring(lease.release))
  if (result._tag === "Lost") return call.run === undefined ? lostBeforeStart : undefined
  return result._tag === "Ran" ? undefined : result
}, Effect.scoped)

/** If the lease is lost, this aborts the job's signal, and still waits for the job until the process has stopped. */
const runJob = Effect.fnUntraced(function* ({ handOver, stopped }: Runner, call: Call) {
  const { check, term } = yield* LeaderLease
  const runSync = Effect.runSyncWith(yield* Effect.context())
  const { controller, job, tick, timeout } = call
  const leading: Leading = { signal: controller.signal, token: term, check: () => runSync(check) }
  const run = Effect.gen(function* () {
    call.run = "running"
    const limited =
      timeout === undefined ? job(leading) : Effect.raceFirst(job(leading), timeOut(call, timeout, handOver))
    const [took, ended] = yield* Effect.timed(Effect.exit(limited))
    const exit = call.timedOut === undefined ? ended : Exit.die(call.timedOut)
    call.run = exit
    const fields = { ...fieldsOf(tick), token: term, durationMillis: Math.round(Duration.toMillis(took)) }
    if (controller.signal.aborted && call.timedOut === undefined)
      return yield* Effect.as(Effect.logWarning("the job was interrupted", fields), interrupted)
    if (Exit.isSuccess(exit)) return yield* Effect.as(Effect.logInfo("the job succeeded", fields), succeeded)
    return yield* Effect.as(Effect.logError("the job failed", fields, exit.cause), failed(Cause.squash(exit.cause)))
  })
  return yield* Effect.acquireUseRelease(Effect.forkDetach(run, { startImmediately: true }), Fiber.join, (running) =>
    Effect.suspend(() => {
      if (running.pollUnsafe() !== undefined) return Effect.void
      if (call.run === "running") controller.abort()
      return Effect.andThen(Effect.raceFirst(Fiber.await(running), Deferred.await(stopped)), Fiber.interrupt(running))
    })
  )
})

/** Aborts the job's signal after its timeout, and returns once the job has ignored that for `handOver`. */
const timeOut = Effect.fnUntraced(function* (call: Call, timeout: Duration.Duration, handOver: Duration.Duration) {
  const { controller, lease, tick } = call
  yield* Effect.sleep(timeout)
  const message = `the job did not end within its timeout of ${Duration.format(timeout)}`
  controller.abort((call.timedOut = new DOMException(message, "TimeoutError")))
  // At once, so that the status shows the failure while a job that hangs is waited for.
  const record = recordOutcome(tick, lease, { ending: failed(call.timedOut), took: timeout })
  yield* Effect.all([record, Effect.sleep(handOver)], { concurrency: 2 })
  return yield* Effect.logWarning(ignoresSignal, fieldsOf(tick))
})

const ignoresSignal = "the job ignores its signal, and is no longer waited for"

const succeeded: Ending = { outcome: "succeeded" }
const interrupted: Ending = { outcome: "interrupted" }

/** Only a message is kept. Other values may be large, or hold the job's data. */
const failed = (thrown: unknown): Ending => {
  // A host with several addresses, such as localhost, fails with an error for each and no message of its own.
  const error: unknown = thrown instanceof AggregateError && thrown.message === "" ? thrown.errors[0] : thrown
  const message = Predicate.hasProperty(error, "message") ? error.message : error
  return { outcome: "failed", ...(typeof message === "string" && message !== "" && { error: message }) }
}

type TickElectionOptions = typeof LeaseElectionOptions.Type

/** Checks the options once for all ticks. Each tick adds its `name`. */
const tickElectionOptions = (self: string, ttl: Duration.Duration, poll: number) =>
  checkOptions("LeaseElection", LeaseElectionOptions, { self, ttl, poll })

/**
 * The election of one tick: the contender of `LeaseElection`, without what only a lasting election needs. Contends
 * until the scope closes. It releases nothing: `TickLease` does that.
 */
const tickElection = (options: TickElectionOptions, store: LeaseStore["Service"], witness: Witness) =>
  contend(options, store).pipe(
    Effect.provideService(DeathProofs, witness),
    Effect.map(({ contending }) => contending)
  )
