/**
 * The state of this process: whether it has started, is live, is ready for traffic, or is stopping.
 *
 * All of it is kept in memory, so no probe waits for a peer, an engine or a disk.
 */
import { monotonicMillis } from "@coterie/membership"
import { makeAlarm, nextBeat } from "@coterie/membership/internal/alarm"
import { assertKnown, checkOptions, Time } from "@coterie/membership/internal/options"
import { type Cause, Clock, Context, Deferred, Duration, Effect, Layer, Metric, Predicate, Schema } from "effect"

import { excuseLag, judgeLiveness, type LoopObservation, seeLoop, watchLoop } from "./core/liveness.ts"

/** The phases that a process goes through before it serves, in order. `completeJoin` determines when `join` ends. */
export type StartupPhase = "bind" | "join"

/** How far this node's drain has progressed. */
export type DrainState =
  | { readonly _tag: "Serving" }
  | { readonly _tag: "Draining" | "Drained"; readonly elapsed: Duration.Duration }

/** A loop, and how it shows that it is making progress. */
export interface WatchedLoop {
  /** A later loop of the same name replaces an earlier one. */
  readonly name: string
  /** Time between two steps. */
  readonly interval: Duration.Duration
  /** How long one step may wait for another system, such as an engine. Default: 0. */
  readonly stepTimeout?: Duration.Duration
  /** Names of the counters that rise with each step. */
  readonly counters: ReadonlyArray<string>
}

const Options = Schema.Struct({ readinessDelay: Time })

/** What the rest of the agent does when a drain begins and when it is cancelled. */
export interface DrainActions {
  readonly begin: Effect.Effect<void>
  readonly cancel: Effect.Effect<void>
  /** Runs before the agent stops, once load balancers have had their time. It must end within its own deadline. */
  readonly finish?: Effect.Effect<void>
}

/** Tracks whether this process is live, ready or draining. */
export class Health extends Context.Service<
  Health,
  {
    /** The current phase, or undefined once startup is complete. */
    readonly startup: Effect.Effect<StartupPhase | undefined>
    /** Ends a phase and begins the next. */
    completePhase(phase: StartupPhase): Effect.Effect<void>
    /** One check for the event loop and one for each watched loop; one more, which fails, once a loop has died. */
    readonly liveness: Effect.Effect<ReadonlyArray<{ readonly name: string; readonly ok: boolean }>>
    /** The checks of `addReadinessCheck`. */
    readonly readiness: Effect.Effect<ReadonlyArray<{ readonly name: string; readonly ok: boolean }>>
    /** Makes `/health/ready` fail while `isReady` is false. It must answer from memory, and anyone may read `name`. */
    addReadinessCheck(name: string, isReady: Effect.Effect<boolean>): Effect.Effect<void>
    /** Watches a loop by the metrics that count its steps. */
    watchLoop(loop: WatchedLoop): Effect.Effect<void>
    /** Reports that a background loop has died; the agent does not recover from that. */
    noteDeadLoop(cause: Cause.Cause<unknown>): Effect.Effect<void>
    /**
     * Waits until a loop has died. A program that embeds the agent should then end, or close the agent and build a new
     * one.
     */
    readonly deadLoop: Effect.Effect<Cause.Cause<unknown>>
    readonly drainState: Effect.Effect<DrainState>
    /**
     * Starts a drain: readiness answers 503, the other members are informed, and leadership is transferred. Idempotent.
     * Returns true if this call started the drain.
     */
    readonly drain: Effect.Effect<boolean>
    /** Makes this node ready again, unless an operator has drained it. Does nothing if it is ready. */
    readonly cancelDrain: Effect.Effect<void>
    /** Keeps this node draining for as long as an operator's drain is in force, regardless of `drain` and `cancelDrain`. */
    followDecision(drained: boolean): Effect.Effect<void>
    /**
     * Registers what a drain does besides turning readiness off. If this node is draining already, `begin` runs at
     * once.
     */
    onDrain(actions: DrainActions): Effect.Effect<void>
    /** Waits for the rest of `readinessDelay`, and then for each `finish` of `onDrain`. */
    readonly finishDrain: Effect.Effect<void>
    /** Lets drains end without `readinessDelay` from now on, because no load balancer is watching. */
    readonly skipReadinessDelay: Effect.Effect<void>
    /** Asks the daemon to drain and end with exit code 0, as on SIGTERM. `reason` goes into its log. */
    requestStop(reason: string): Effect.Effect<void>
    /**
     * Waits for `requestStop`, and gives its reason. A program that embeds the agent should then run `drain` and close
     * the agent.
     */
    readonly stopRequested: Effect.Effect<string>
    /** Announces the shutdown, which ends all streaming responses. */
    readonly stop: Effect.Effect<void>
    /** Waits until `stop`. */
    readonly stopping: Effect.Effect<void>
    /** Time since this process began to assemble its parts. */
    readonly uptime: Effect.Effect<Duration.Duration>
  }
>()("@coterie/node-agent/Health") {
  /** Watches until its scope ends; a drain counts as done after `readinessDelay`. */
  static readonly layer = (readinessDelay: Duration.Input): Layer.Layer<Health> =>
    Layer.effect(
      Health,
      Effect.flatMap(checkOptions("Health", Options, { readinessDelay }), (options) =>
        makeHealth(options.readinessDelay)
      )
    )
}

const watchPeriodMillis = 500

const lagSeconds = Metric.histogram("event_loop_lag_seconds", {
  description: "How late the event loop came back to a timer",
  boundaries: [0.001, 0.005, 0.01, 0.05, 0.1, 0.25, 0.5, 1, 5]
})

const phases: ReadonlyArray<StartupPhase> = ["bind", "join"]

/** Whole ms, as reports show them. */
const nowMillis = Effect.map(monotonicMillis, Math.floor)

const makeHealth = Effect.fnUntraced(function* (readinessDelay: Duration.Duration) {
  const startedMillis = yield* nowMillis
  const stopping = yield* Deferred.make<void>()
  const stopRequested = yield* Deferred.make<string>()
  const deadLoop = yield* Deferred.make<Cause.Cause<unknown>>()
  const completed = new Set<StartupPhase>()
  const watched: Array<{ readonly counters: ReadonlyArray<string>; observation: LoopObservation }> = []
  const readinessChecks = new Map<string, Effect.Effect<boolean>>()
  const context = yield* Effect.context()
  const clock = yield* Clock.Clock
  let dueMillis = nextBeat(startedMillis, watchPeriodMillis)
  const alarm = makeAlarm(clock, (wokeMillis) => {
    const now = Math.floor(wokeMillis)
    const lagMillis = Math.max(0, now - dueMillis)
    lagSeconds.updateUnsafe(lagMillis / 1000, context)
    const counts = readCounters(
      context,
      watched.flatMap(({ counters }) => counters)
    )
    for (const loop of watched)
      loop.observation = seeLoop(excuseLag(loop.observation, lagMillis), sumOf(counts, loop.counters), now)
    dueMillis = nextBeat(now, watchPeriodMillis)
    alarm.set(dueMillis)
  })
  yield* Effect.addFinalizer(() => Effect.sync(alarm.clear))
  alarm.set(dueMillis)

  return Health.of({
    startup: Effect.sync(() => phases.find((phase) => !completed.has(phase))),
    completePhase: (phase) => Effect.sync(() => completed.add(phase)),
    liveness: Effect.map(nowMillis, (now) => [
      ...judgeLiveness(
        watched.map(({ observation }) => observation),
        now - dueMillis,
        now
      ),
      ...(Deferred.isDoneUnsafe(deadLoop) ? [{ name: "loops", ok: false }] : [])
    ]),
    readiness: Effect.suspend(() =>
      Effect.forEach(readinessChecks, ([name, isReady]) => Effect.map(isReady, (ok) => ({ name, ok })))
    ),
    addReadinessCheck: (name, isReady) => Effect.sync(() => void readinessChecks.set(name, isReady)),
    noteDeadLoop: (cause) => Effect.asVoid(Deferred.succeed(deadLoop, cause)),
    deadLoop: Deferred.await(deadLoop),
    watchLoop: (loop) =>
      Effect.map(nowMillis, (now) => {
        assertKnown("watchLoop", ["name", "interval", "stepTimeout", "counters"], loop)
        const { counters, interval, name, stepTimeout = Duration.zero } = loop
        const bounds = {
          intervalMillis: Duration.toMillis(interval),
          stepMillisMax: Duration.toMillis(stepTimeout)
        }
        const earlier = watched.findIndex(({ observation }) => observation.name === name)
        watched[earlier < 0 ? watched.length : earlier] = {
          counters,
          observation: watchLoop(name, bounds, now)
        }
      }),
    ...makeDrain(readinessDelay),
    requestStop: (reason) => Effect.asVoid(Deferred.succeed(stopRequested, reason)),
    stopRequested: Deferred.await(stopRequested),
    stop: Effect.asVoid(Deferred.succeed(stopping, undefined)),
    stopping: Deferred.await(stopping),
    uptime: Effect.map(nowMillis, (now) => Duration.millis(now - startedMillis))
  })
})

/** Whether this node withdraws, as it was asked here or as operators decided. */
const makeDrain = (
  configuredDelay: Duration.Duration
): Pick<
  Required<Health["Service"]>,
  "cancelDrain" | "drain" | "drainState" | "finishDrain" | "followDecision" | "onDrain" | "skipReadinessDelay"
> => {
  let readinessDelay = configuredDelay
  const drainActions: Array<DrainActions> = []
  const wanted = { here: false, byDecision: false }
  let drainedSince: number | undefined
  /** True when a drain began. */
  const want = (change: Partial<typeof wanted>) =>
    Effect.gen(function* () {
      Object.assign(wanted, change)
      const isWanted = wanted.here || wanted.byDecision
      if (isWanted === (drainedSince !== undefined)) return false
      drainedSince = isWanted ? yield* nowMillis : undefined
      yield* Effect.forEach(drainActions, ({ begin, cancel }) => (isWanted ? begin : cancel), {
        discard: true
      })
      return isWanted
    })
  return {
    drainState: Effect.map(nowMillis, (now): DrainState => {
      if (drainedSince === undefined) return { _tag: "Serving" }
      const elapsed = Duration.millis(now - drainedSince)
      return { _tag: Duration.isLessThan(elapsed, readinessDelay) ? "Draining" : "Drained", elapsed }
    }),
    drain: want({ here: true }),
    skipReadinessDelay: Effect.sync(() => void (readinessDelay = Duration.zero)),
    cancelDrain: Effect.asVoid(want({ here: false })),
    followDecision: (drained) => Effect.asVoid(want({ byDecision: drained })),
    onDrain: (actions) =>
      Effect.suspend(() => {
        drainActions.push(actions)
        return drainedSince === undefined ? Effect.void : actions.begin
      }),
    finishDrain: Effect.gen(function* () {
      const now = yield* nowMillis
      yield* Effect.sleep(Duration.subtract(readinessDelay, Duration.millis(now - (drainedSince ?? now))))
      for (const { finish } of drainActions) yield* finish ?? Effect.void
    })
  }
}

/**
 * The sum of each of these counters over its labels. The thousands of other series that a large cluster has are not
 * read.
 */
const readCounters = (context: Context.Context<never>, names: ReadonlyArray<string>): ReadonlyMap<string, number> => {
  const counts = new Map(names.map((name) => [name, 0]))
  for (const { hooks, id, type } of Context.get(context, Metric.MetricRegistry).values()) {
    const sum = counts.get(id)
    if (sum === undefined || type !== "Counter") continue
    const state: unknown = hooks.get(context)
    if (Predicate.hasProperty(state, "count")) counts.set(id, sum + Number(state.count))
  }
  return counts
}

const sumOf = (counts: ReadonlyMap<string, number>, names: ReadonlyArray<string>): number =>
  names.reduce((sum, name) => sum + (counts.get(name) ?? 0), 0)
