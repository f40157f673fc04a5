/**
 * Runs the work of the shards that this process owns, and brings calls to it. It decides nothing: who owns what comes
 * from outside.
 */
import { monotonicMillisOf } from "@coterie/membership"
import { assertKnown } from "@coterie/membership/internal/options"
import { Cause, Clock, Context, Duration, Effect, Fiber, Metric, Random, type Schema, type Scope, Stream } from "effect"

import { readsNotes } from "../calls/Annotated.ts"
import { notMine, refuse, type Send } from "../calls/Attempt.ts"
import { CallOrigin } from "../calls/CallOrigin.ts"
import { followPromises } from "../calls/computeTime.ts"
import { effectHandler } from "../calls/handlers.ts"
import { reportDefects } from "../calls/reportDefects.ts"
import { describeThrown } from "../calls/values.ts"
import type { CallCounts } from "../core/messages.ts"
import { type AnswerOptions, ShardLease, ShardLost, type ShardQuestion } from "../model/ShardLease.ts"
import type { ShardSubscription } from "../model/ShardQuestion.ts"
import { effectStreamHandler, type StreamCall } from "../streams/streamHandler.ts"
import type { OpenChannels } from "./core/usageMeter.ts"
import { countHandled, type HandledCounter } from "./countHandled.ts"
import { RequestHandler, makeRequestHandler, stuckMillis } from "./requestHandler.ts"
import { HandlerTotal, type StopGroup, untilGroupIsIdle } from "./runningHandlers.ts"
import { WorkStarted } from "./workStart.ts"

const failuresTotal = Metric.counter("shards_work_failures_total", {
  description: "Times that the work of a shard failed and was started again",
  incremental: true
})

/** The pause before failed work starts again. It doubles with each failure in a row. */
const pauseMillis = { first: 1000, longest: 60_000 }

/** After work has run this long, its earlier failures are forgotten. */
const healthyMillis = 60_000

const stuck = `run has not called answer() in ${stuckMillis / 1000} s, although calls have come; it may be waiting for a lock in your database`

const cutShort =
  "this process is stopping before the finalizers of some shards have ended; shorten them, or raise handOver"

/** When a shard leaves, its work waits for this part of `handOver` for the calls in progress. */
export const callsFirstShare = 0.5

/**
 * A handler that is interrupted after `handOver` has this part of it to clean up. That ends shortly before the time of
 * the work's finalizers, so a handler that ignores its signal does not cost a process the end of its stop.
 */
const cleanUpShare = 0.45

/** After so many shards, timers and sockets get their turn. */
const closesPerTurn = 500

/** What a user runs for one shard. */
export type RunShard<R> = (shard: number) => Effect.Effect<unknown, unknown, R>
/** What each shard has of its own, for its work. */
export type ShardOwn = ShardLease | RequestHandler | Scope.Scope
export type WorkNeeds<R> = Exclude<R, ShardOwn>

/** One ownership, as the one who granted it tells it. */
export interface Grant {
  readonly shard: number
  readonly token: number
  /** Time left in ms unless the ownership is renewed: zero once it ended. */
  readonly leftMillis: () => number
  /** Is told whenever the work has started or failed, and why it failed. */
  readonly onChange?: (work: "running" | "failing", cause?: Cause.Cause<unknown>) => void
}

/** A shard whose work failed, and has not run for a minute since, or whose work is stuck before it answers calls. */
export interface FailingShard {
  readonly shard: number
  /** Failures in a row; 0 for work that is stuck. */
  readonly failures: number
  /** One line of at most 200 characters. */
  readonly lastError: string
}

/** Is told of each call whose handler has ended. */
export type OnCall = (shard: number, key: string, computeMillis: number) => void

/** The work of one process. */
export interface ShardWork {
  /** Starts a shard's work; it goes on until `handOver` or `cut`, and begins again when it fails. */
  readonly start: (grant: Grant) => Effect.Effect<void>
  /**
   * Lets the shard leave, and gives the calls in progress `handOver` to end. After them, or after half of that time, it
   * runs `interrupting` and interrupts the work. Returns when calls and finalizers have ended.
   */
  readonly handOver: (shard: number, interrupting?: Effect.Effect<unknown>) => Effect.Effect<void>
  /**
   * In the last process, before `handOver`: lets all shards begin to leave, and waits until no handler runs in the
   * group. That takes at most half of `handOver`, and counts as the first half of each shard's own time.
   */
  readonly windDown: (group?: StopGroup) => Effect.Effect<void>
  /** This work's part of a `StopGroup`. */
  readonly handlers: HandlerTotal
  /** Interrupts the work and its calls at once, and returns when the finalizers ended. */
  readonly cut: (shard: number) => Effect.Effect<void>
  /** Brings a call to the work of its shard, if that runs here. */
  readonly deliver: Send
  /** Measures calls from now on. Call it at most once. */
  readonly measure: (onCall: OnCall) => void
  /** The totals since this work was made. */
  readonly calls: CallCounts
  readonly failing: () => ReadonlyArray<FailingShard>
  /** The shards that have streams or connections open. */
  readonly channels: () => ReadonlyArray<OpenChannels>
}

/** No work yet. What still runs when the scope closes is interrupted, and not waited for. */
export const makeShardWork = Effect.fnUntraced(function* <R>(
  name: string,
  run: RunShard<R>,
  handOver: Duration.Duration
) {
  const context: WorkContext = {
    name,
    ...withServices(run, yield* Effect.context<WorkNeeds<R>>()),
    handOver,
    clock: yield* Clock.Clock,
    handled: yield* countHandled(name),
    total: new HandlerTotal(),
    onCall: undefined
  }
  const running = new Map<number, Running>()
  let stopMeasuring: (() => void) | undefined
  yield* Effect.addFinalizer(() =>
    Effect.suspend(() => {
      stopMeasuring?.()
      const shards = collect(running, ({ grant, requests }) =>
        requests.closedAtMillis() === undefined ? undefined : grant.shard
      )
      for (const work of running.values()) {
        work.state.hasEnded = true
        work.requests.cut()
        work.fiber.interruptUnsafe()
      }
      return shards.length === 0 ? Effect.void : Effect.logWarning(cutShort, { name, shards: shards.slice(0, 100) })
    })
  )

  const end = (shard: number, ending: (work: Running) => Effect.Effect<unknown>) =>
    Effect.suspend(() => {
      const work = running.get(shard)
      if (work === undefined) return Effect.void
      return Effect.map(ending(work), () => {
        work.state.hasEnded = true
        if (running.get(shard) === work) running.delete(shard)
      })
    })

  return {
    start: (grant) => Effect.map(startWork(context, grant), (work) => void running.set(grant.shard, work)),
    handOver: (shard, interrupting = Effect.void) => end(shard, (work) => endInOrder(context, work, interrupting)),
    windDown: (group = () => [context.total]) => windDown(context, running, group),
    handlers: context.total,
    cut: (shard) =>
      end(shard, ({ requests, fiber }) =>
        Effect.all([Effect.sync(requests.cut), Effect.sync(requests.abandon), Fiber.interrupt(fiber)])
      ),
    deliver: (attempt, onReply) =>
      running.get(attempt.shard)?.requests.ask(attempt, onReply) ?? refuse(onReply, notMine),
    measure: (onCall) => {
      context.onCall = onCall
      stopMeasuring ??= followPromises()
    },
    channels: () => collect(running, openChannels),
    calls: context.handled.totals,
    failing: () => collect(running, ({ state }) => state.failing ?? state.stuck)
  } satisfies ShardWork
})

/** Runs over all shards once per interval, so it allocates only for what it finds. */
const collect = <A>(running: ReadonlyMap<number, Running>, find: (work: Running) => A | undefined): Array<A> => {
  const all: Array<A> = []
  for (const work of running.values()) {
    const found = find(work)
    if (found !== undefined) all.push(found)
  }
  return all
}

const openChannels = ({ grant: { shard }, requests: { open } }: Running): OpenChannels | undefined =>
  open.stream + open.connection > 0 ? { shard, streams: open.stream, connections: open.connection } : undefined

/** What the work of all shards shares. */
interface WorkContext {
  readonly name: string
  readonly run: RunShard<ShardOwn>
  /** The services that `run` needs. Each shard adds its own to them, without copying them. */
  readonly services: Context.Context<never>
  readonly handOver: Duration.Duration
  readonly clock: Clock.Clock
  readonly handled: HandledCounter
  readonly total: HandlerTotal
  onCall: OnCall | undefined
}

interface WorkState {
  hasEnded: boolean
  failing: FailingShard | undefined
  stuck?: FailingShard | undefined
}

interface Running {
  readonly grant: Grant
  readonly requests: RequestHandler["Service"]
  readonly fiber: Fiber.Fiber<unknown, unknown>
  readonly state: WorkState
}

/** Overloaded because the compiler cannot subtract the services from an `R` that it does not know. */
function withServices<R>(
  run: RunShard<R>,
  services: Context.Context<WorkNeeds<R>>
): Pick<WorkContext, "run" | "services">
function withServices(
  run: RunShard<ShardOwn>,
  services: Context.Context<never>
): Pick<WorkContext, "run" | "services"> {
  // A flat context has room for each shard's additions.
  return { run, services: Context.makeUnsafe(services.mapUnsafe) }
}

/** The fiber belongs to no scope, because closing one would wait for work that never ends. */
const startWork = Effect.fnUntraced(function* (context: WorkContext, grant: Grant) {
  const { clock, handOver, name, run, services } = context
  const { onChange, shard } = grant
  const state: WorkState = { hasEnded: false, failing: undefined }
  const leftMillis = () => (state.hasEnded ? 0 : grant.leftMillis())
  const onCall = (key: string, computeMillis: number) => context.onCall?.(shard, key, computeMillis)
  const onStuck = (isStuck: boolean): void => {
    // Work that keeps failing has no handler either, and is reported already.
    state.stuck = isStuck && state.failing === undefined ? { shard, failures: 0, lastError: stuck } : undefined
    if (state.stuck !== undefined)
      Effect.runForkWith(services)(Effect.logError(`a shard answers no calls: ${stuck}`, { name, shard }))
  }
  const requests = makeRequestHandler({
    onStuck,
    clock,
    total: context.total,
    isMine: () => leftMillis() > 0,
    handOverMillis: Duration.toMillis(handOver),
    onHandled: (key, failure) => context.handled.count(shard, key, failure),
    meter: () => context.onCall && onCall
  })
  const untilFailure = Effect.suspend(() => run(shard)).pipe(
    // The scope stays open while the shard is owned, so that work may consist of answers alone.
    Effect.andThen(Effect.never),
    Effect.scoped,
    Effect.onError(reportDefects),
    Effect.sandbox,
    Effect.flip
  )
  const own = services.pipe(
    Context.add(ShardLease, leaseOf(name, { ...grant, leftMillis }, requests)),
    Context.add(RequestHandler, requests),
    Context.add(CallOrigin, requests.origin),
    Context.add(
      WorkStarted,
      Effect.sync(() => onChange?.("running"))
    )
  )
  const fiber = yield* runAndPause(untilFailure, { name, shard, requests, state, onChange }).pipe(
    Effect.forever,
    Effect.setContext(own),
    Effect.forkDetach
  )
  return { grant, requests, fiber, state } satisfies Running
})

/** Runs the work until it fails, reports that, and pauses. */
const runAndPause = Effect.fnUntraced(function* (
  untilFailure: Effect.Effect<Cause.Cause<unknown>, never, ShardLease | RequestHandler>,
  {
    onChange,
    requests,
    name,
    shard,
    state
  }: {
    name: string
    shard: number
    requests: RequestHandler["Service"]
    state: WorkState
    onChange: Grant["onChange"]
  }
) {
  const cause = yield* state.failing === undefined ? untilFailure : Effect.raceFirst(untilFailure, recover(state))
  const failures = (state.failing?.failures ?? 0) + 1
  const lastError = describeThrown(Cause.squash(cause))
  state.failing = { shard, failures, lastError }
  yield* Metric.update(failuresTotal, 1)
  yield* Effect.logError("the work of a shard failed and is started again", { name, shard, failures }, cause)
  onChange?.("failing", cause)
  // After a single failure the pause is short, and callers wait for the next start.
  if (failures > 1) {
    const detail = `the shard's work has failed ${failures} times in a row, last with ${lastError}`
    requests.refuseWith({ _tag: "NotRun", code: "shardFailing", detail })
  }
  const pause = Math.min(pauseMillis.first * 2 ** (failures - 1), pauseMillis.longest)
  // A little off, so that shards do not fail in step.
  yield* Effect.sleep(pause * (yield* Random.nextBetween(0.8, 1.2)))
  requests.refuseWith(undefined)
})

const recover = (state: WorkState): Effect.Effect<never> =>
  Effect.sync(() => (state.failing = undefined)).pipe(Effect.delay(healthyMillis), Effect.andThen(Effect.never))

const windDown = Effect.fnUntraced(function* (
  { handOver, total }: WorkContext,
  running: ReadonlyMap<number, Running>,
  group: StopGroup
) {
  let count = 0
  for (const { requests } of running.values()) {
    if (requests.closedAtMillis() !== undefined) continue
    requests.close(group)
    if (++count % closesPerTurn === 0) yield* Effect.yieldNow
  }
  yield* total.isClosed.open
  if (running.size > 0) yield* Effect.timeoutOption(untilGroupIsIdle(group), Duration.times(handOver, callsFirstShare))
})

const endInOrder = (
  { clock, handOver }: WorkContext,
  { fiber, grant, requests }: Running,
  interrupting: Effect.Effect<unknown>
) => {
  const nowMillis = monotonicMillisOf(clock)
  const passedMillis = nowMillis - (requests.closedAtMillis() ?? nowMillis)
  const within = (share: number) =>
    Effect.timeoutOption(Math.max(0, share * Duration.toMillis(handOver) - passedMillis))
  requests.close()
  const interrupt = Effect.all([Effect.sync(requests.seal), interrupting, Fiber.interrupt(fiber)], { discard: true })
  if (requests.idle.isOpen()) return interrupt
  const outOfTime = untilLost(grant).pipe(
    within(1),
    Effect.andThen(Effect.sync(requests.cut)),
    Effect.andThen(Effect.timeoutOption(untilLost(grant), Duration.times(handOver, cleanUpShare))),
    Effect.andThen(Effect.sync(requests.abandon))
  )
  const endCalls = Effect.raceFirst(requests.idle.await, outOfTime)
  const endWork = requests.idle.await.pipe(within(callsFirstShare), Effect.andThen(interrupt))
  return Effect.all([endCalls, endWork], { concurrency: 2 })
}

const leaseOf = (name: string, { leftMillis, shard, token }: Grant, requests: RequestHandler["Service"]) =>
  ShardLease.of({
    kind: name,
    shard,
    token,
    remaining: Effect.sync(() => Duration.millis(leftMillis())),
    check: Effect.suspend(() => (leftMillis() > 0 ? Effect.void : Effect.fail(new ShardLost({ name, shard, token })))),
    answer: <R>(handler: (asked: ShardQuestion) => Effect.Effect<Schema.Json, never, R>, options?: AnswerOptions) =>
      Effect.contextWith((services: Context.Context<R>) => {
        assertKnown("answer", ["schema", "oneAtATime"], options)
        return requests.offer({ ...options, kind: "call", handler: effectHandler(handler, services) })
      }),
    stream: <R>(
      generate: (asked: ShardSubscription<unknown, unknown>) => Stream.Stream<unknown, unknown, R>,
      options?: AnswerOptions
    ) =>
      Effect.contextWith((services: Context.Context<R>) => {
        assertKnown("stream", ["schema"], options)
        // The shard waits for a stream's finalizers, as it does for those of a call.
        const held = (asked: StreamCall<unknown, unknown>) =>
          Stream.unwrap(Effect.map(requests.hold(asked.signal), () => generate(asked)))
        const handler = effectStreamHandler(held, services, readsNotes(options?.schema))
        return requests.offer({ kind: "stream", handler, schema: options?.schema })
      }),
    leaving: requests.leaving
  })

/** Returns when an ownership has ended that may be renewed meanwhile. */
const untilLost = (grant: Grant): Effect.Effect<void> =>
  Effect.suspend(() => {
    const left = grant.leftMillis()
    if (left <= 0) return Effect.void
    return Number.isFinite(left) ? Effect.andThen(Effect.sleep(left), untilLost(grant)) : Effect.never
  })
