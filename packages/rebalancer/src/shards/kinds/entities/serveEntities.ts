/** The owner's side of a kind with `rpcs`: it runs each call and each stream at the entity of its key. */
import { monotonicMillisOf } from "@coterie/membership"
import { type Alarm, makeAlarm } from "@coterie/membership/internal/alarm"
import { checkOptions, duration, OptionInvalid, timeProblem, withDefault } from "@coterie/membership/internal/options"
import { Cause, Clock, Context, Duration, Effect, Exit, Function, Predicate, Schema, type Scope, Stream } from "effect"
import type { StandardSchemaV1 } from "effect/StandardSchema"

import type { NoAnswer } from "../../calls/Attempt.ts"
import {
  type Abort,
  DeclaredError,
  type ForkHandler,
  forkHandlersWith,
  type Handler,
  type HandlerRun,
  thrownBy,
  withoutSpan
} from "../../calls/handlers.ts"
import { HeldKey } from "../../calls/HeldKey.ts"
import { crowdedOut, isCrowding, KeyQueues } from "../../calls/oneAtATime.ts"
import { Slab } from "../../calls/Slab.ts"
import { describeThrown } from "../../calls/values.ts"
import { RequestHandler } from "../../host/requestHandler.ts"
import { ShardLease } from "../../model/ShardLease.ts"
import type { ShardQuestion, ShardSubscription } from "../../model/ShardQuestion.ts"
import { effectStreamHandler, type StreamCall } from "../../streams/streamHandler.ts"
import { isDefect } from "../errorCodec.ts"
import { encodeItems, encodeOutcome, standardSchema } from "../kindHandlers.ts"
import { asAnnotated } from "../messageCodec.ts"
import { alarmSources } from "./alarmSources.ts"
import { type Entity, EntityTable, type Start } from "./EntityTable.ts"
import { Failures } from "./Failures.ts"
import type { Method, MethodRequest } from "./methodCodecs.ts"
import { methodMetrics } from "./methodMetrics.ts"
import type { AlarmOptions, EntityOptions } from "./Methods.ts"
import { countCall } from "./recentCalls.ts"
import { alarmMethod, alarmType, noteDeadline, ringIfDue, serveAlarms } from "./serveAlarms.ts"
import { type RunningCall, showEntities } from "./showEntities.ts"
import { storedBuild } from "./storedBuild.ts"
import type { WakeUps } from "./WakeUps.ts"
import { warnAboutKey } from "./warnAboutKey.ts"

type Handlers = Readonly<Record<string, unknown>>

const Options = Schema.Struct({
  idle: duration("1 minute"),
  limit: withDefault(Schema.Int.check(Schema.isGreaterThan(0)), 250_000),
  alarmsAtOnce: withDefault(Schema.Int.check(Schema.isGreaterThan(0)), 1000),
  concurrent: withDefault(Schema.Array(Schema.String), [])
}).check(Schema.makeFilter((options) => timeProblem(options, { endless: true })))

/** The shards that have entities now. A second table would give a key a second entity. */
const served = new WeakSet<object>()

type Handle<Handled> = (...args: ReadonlyArray<unknown>) => Handled
type Build = (key: string) => Effect.Effect<Handlers, unknown, Scope.Scope>

type AllOptions = EntityOptions<string> & Partial<AlarmOptions>

/** `of` and `entities` of a kind. */
export const kindEntities = (methods: ReadonlyArray<Method>, shards: number) => ({
  of: Function.identity,
  entities: (build: Build, options: AllOptions = {}) => serveEntities({ methods, shards }, build, options)
})

/** What the handlers of one shard share. */
interface Serving {
  readonly table: EntityTable<Handlers>
  readonly services: Context.Context<never>
  readonly fork: ForkHandler
  readonly requests: RequestHandler["Service"]
  readonly metricsOf: ReturnType<typeof methodMetrics>
  readonly wakeUps: WakeUps | undefined
  readonly running: Slab<RunningCall>
  readonly failures: Failures
  /** Closes an entity whose memory may be out of date. */
  readonly discard: (entity: Entity<Handlers>) => void
}

const serveEntities = Effect.fnUntraced(function* (
  { methods, shards }: { readonly methods: ReadonlyArray<Method>; readonly shards: number },
  build: Build,
  options: AllOptions
) {
  const { alarmsAtOnce, concurrent, idle, limit } = yield* checkOptions("entities", Options, options, ["alarms"])
  const skipsQueue = yield* concurrentMethods(methods, concurrent)
  const sources = yield* alarmSources(methods, options.alarms)
  const requests = yield* RequestHandler
  if (served.has(requests)) return yield* Effect.die(new Error("entities was called twice in the run of one shard"))
  const services = withoutSpan(yield* Effect.context())
  const fork = forkHandlersWith(services)
  const clock = yield* Clock.Clock
  const failures = new Failures()
  const running = new Slab<RunningCall>()
  const metricsOf = methodMetrics((yield* ShardLease).kind, services)
  const methodOf = (asked: ShardQuestion<unknown>) => metricsOf(requestOf(asked).method)
  const queues = new KeyQueues({ open: requests.open, methodOf, whyStuck: (key) => table.whyNotLive(key) })
  const table: EntityTable<Handlers> = new EntityTable({
    build: (entity) => {
      const { key } = entity
      if (sources.shard === undefined)
        return Effect.tap(build(key), (handlers) => Effect.sync(() => sources.alarmOf(handlers, false)))
      return storedBuild({
        key,
        shard: sources.shard,
        build: build(key),
        alarmOf: sources.alarmOf,
        // Also while it closes, because a finalizer or a last write can still store a deadline.
        onChange: () =>
          wakeUps !== undefined && entity.state !== "building" ? noteDeadline(wakeUps, entity) : undefined,
        onBroken: () => discard(entity)
      })
    },
    services,
    fork,
    clock,
    idleMillis: Duration.toMillis(idle),
    limit,
    warn: yield* warnAboutKey,
    onBuilt: (entity) => {
      failures.heal(entity.key, "build")
      if (wakeUps !== undefined) noteDeadline(wakeUps, entity)
    },
    onBuildFailed: (key, reply, thrown) => {
      const failure = { error: describeThrown(thrown), hasHung: false, atMillis: monotonicMillisOf(clock) }
      failures.add(key, { activity: "build", method: undefined, count: 1, ...failure })
      queues.refuse(key, reply)
    }
  })
  const { load } = sources
  const alarms = load && (yield* serveAlarms({ load, shards, alarmsAtOnce, table, failures }))
  const wakeUps = alarms?.wakeUps
  // Before the finalizer below, so that an entity that cannot close stays in view.
  yield* showEntities({ table, queues, running, failures, wakeUps })
  yield* Effect.acquireRelease(
    Effect.sync(() => served.add(requests)),
    () => Effect.map(table.closeAll, () => served.delete(requests))
  )
  const discard = (entity: Entity<Handlers>): void => {
    table.close(entity)
    wakeUps?.rebuild(entity.key)
  }
  const serving = { table, services, fork, requests, metricsOf, wakeUps, running, failures, discard }
  const calls = table.handler(startCall(serving), (asked, change) => methodOf(asked).countWaiting(change))
  const named = (ofStreams: boolean) =>
    new Map(methods.filter(({ isStream }) => isStream === ofStreams).map((method) => [method.name, method]))
  const callable = alarms === undefined ? named(false) : named(false).set(alarmType, alarmMethod)
  const queued = queues.oneAtATime(calls)
  const unqueued = withoutQueue(serving, calls)
  const handler: Handler =
    skipsQueue.size === 0
      ? queued
      : (asked, run) => (skipsQueue.has(requestOf(asked).method) ? unqueued : queued)(asked, run)
  yield* requests.offer({ kind: "call", handler, schema: requestSchema(callable, "method") })
  const streams = table.handler(startStream(serving))
  yield* requests.offer({ kind: "stream", handler: streams, schema: requestSchema(named(true), "stream") })
  if (alarms !== undefined) yield* alarms.start
})

const concurrentMethods = (methods: ReadonlyArray<Method>, names: ReadonlyArray<string>) => {
  const unknown = names.find((name) => !methods.some((method) => method.name === name))
  if (unknown === undefined) return Effect.succeed(new Set(methods.filter(({ name }) => names.includes(name))))
  const detail = `concurrent names ${unknown}, but the methods are ${methods.map(({ name }) => name).join(", ")}`
  return Effect.die(new OptionInvalid({ of: "entities", option: "concurrent", detail }))
}

/** One key's concurrent calls must not use up the shard's limit either. */
const withoutQueue =
  ({ requests, table }: Serving, calls: Handler): Handler =>
  (asked, run) => {
    const entity = table.get(asked.key)
    if (!isCrowding(requests.open, (entity?.users ?? 0) + (entity?.waiting?.size ?? 0))) return calls(asked, run)
    run.end(crowdedOut)
    return () => undefined
  }

/** A closing entity waits for its streams and concurrent calls, so they cannot call its key then. */
const heldWhileClosing = (entity: Entity<Handlers>): HeldKey => ({
  ...entity.held,
  get isHeld() {
    return entity.state === "closing" && entity.users > 0
  }
})

const requestSchema = (byName: ReadonlyMap<unknown, Method>, what: "method" | "stream"): StandardSchemaV1 =>
  standardSchema((sent) => {
    const { value } = asAnnotated(sent)
    const type = Predicate.hasProperty(value, "type") ? value.type : undefined
    const method = byName.get(type)
    if (method !== undefined) return method.request.decode(sent)
    throw new TypeError(`the owner has no ${what} called ${describeThrown(type)}`)
  })

// oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `requestSchema` has made it.
const requestOf = ({ question }: ShardQuestion<unknown>) => question as MethodRequest

/** Throws if the handler is missing, which only a program without a compiler can cause. */
const handlerOf = <Handled>({ handlers = {} }: Entity<Handlers>, { name }: Method): Handle<Handled> => {
  const handler = handlers[name]
  if (!Predicate.isFunction(handler)) throw new TypeError(`the entity has no handler for ${name}`)
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `EntityHandlers` has checked it.
  return (...args) => Reflect.apply(handler, handlers, args) as Handled
}

const overdue: NoAnswer = { _tag: "Unknown", code: "ownerLost", detail: "its entity was closed during the call" }

const outlasted = "it was still running handOver after its call or alarm had been given up"

/** `serveAlarms` notes the failures of alarms. */
const noteFailure = (failures: Failures, { key, method }: RunningCall, clock: Clock.Clock, thrown: unknown): void => {
  if (method === alarmMethod) return
  const failure = { error: describeThrown(thrown), hasHung: thrown === outlasted, atMillis: monotonicMillisOf(clock) }
  failures.add(key, { activity: "call", method: method.name, count: 1, ...failure })
}

/**
 * A handler goes on when its caller gives up. Suppose that it were interrupted while the database works on its write.
 * The key's next handler could read before that write commits, and the fencing token would not help, because both have
 * the same. So it is interrupted only after `handOver`, and then the entity closes too: its memory may be out of date.
 */
const startCall =
  ({ discard, failures, fork, metricsOf, running, table, wakeUps }: Serving): Start<Handlers> =>
  (entity, asked, run) => {
    const { method, payload } = requestOf(asked)
    const { key } = entity
    const startMillis = monotonicMillisOf(run.clock)
    let limit: Alarm | undefined
    let hasEnded = false
    let isInterrupted = false
    const expire = (): void => {
      if (hasEnded) return
      limit?.clear()
      limit = makeAlarm(run.clock, stop)
      limit.set(startMillis + run.handOverMillis)
    }
    const call: RunningCall = { key, method, startMillis, expire }
    const slot = running.add(call)
    countCall(entity, startMillis)
    const end = (): void => {
      hasEnded = true
      running.delete(slot, call)
      limit?.clear()
      metricsOf(method).observe(monotonicMillisOf(run.clock) - startMillis)
      if (wakeUps !== undefined && entity.state === "live") noteDeadline(wakeUps, entity)
      table.release(entity)
    }
    const handle = () =>
      Effect.scoped(
        method === alarmMethod
          ? ringIfDue(entity)
          : handlerOf<Effect.Effect<unknown, unknown, Scope.Scope>>(entity, method)(payload)
      )
    table.use(entity)
    const own = run.held === undefined ? { ...run, held: heldWhileClosing(entity) } : run
    const fiber = fork(encodeOutcome(handle, method), own, method.isTraced.server && method.name)
    fiber.addObserver((exit) => {
      if (Exit.isSuccess(exit)) {
        if (method !== alarmMethod) failures.heal(key, "call", method.name)
        end()
        return run.answer(exit.value)
      }
      const thrown = thrownBy(exit.cause)
      if (isDefect(thrown)) discard(entity)
      if (thrown instanceof DeclaredError) failures.heal(key, "call", method.name)
      else if (!isInterrupted) noteFailure(failures, call, run.clock, asAnnotated(thrown).value)
      // Nobody else hears of it if the caller has given up.
      if (limit !== undefined && !(thrown instanceof DeclaredError))
        run.count(Cause.fail(isInterrupted ? outlasted : asAnnotated(thrown).value))
      end()
      return isInterrupted ? run.end(overdue) : run.fail(thrown)
    })
    const stop = (): void => {
      isInterrupted = true
      discard(entity)
      fiber.interruptUnsafe()
    }
    const abort: Abort = (why) => {
      if (hasEnded) return
      if (why === "cut") return stop()
      if (limit !== undefined) return
      limit = makeAlarm(run.clock, () => {
        noteFailure(failures, call, run.clock, outlasted)
        stop()
      })
      limit.setIn(run.handOverMillis)
    }
    // The work cannot start again until its entities have closed.
    run.onLeaving((reason) => reason === "workFailed" && abort())
    return abort
  }

/** When its entity closes, a stream ends as it does when its shard leaves, so its reader opens it again. */
const startStream =
  ({ discard, requests, services, table }: Serving): Start<Handlers> =>
  (entity, asked, run) => {
    const { method, payload } = requestOf(asked)
    const handle = (subscription: ShardSubscription<unknown, unknown>) =>
      Stream.scoped(handlerOf<Stream.Stream<unknown, unknown, Scope.Scope>>(entity, method)(payload, subscription))
    // The reply comes before the stream's finalizers have ended, so the stream uses the entity a second time.
    const using = Effect.acquireRelease(
      Effect.sync(() => table.use(entity)),
      () => Effect.sync(() => table.release(entity))
    )
    const generate = (subscription: StreamCall<unknown, unknown>) =>
      Stream.unwrap(
        Effect.suspend(() =>
          entity.state === "live"
            ? Effect.as(
                Effect.andThen(requests.hold(subscription.signal), using),
                encodeItems(subscription, handle, method)
              )
            : Effect.never
        )
      )
    const streams = (entity.stoppable ??= new Set())
    const stop = (): void => close()
    const ending =
      <A>(finish: (value: A) => void, closes: (value: A) => boolean = () => false) =>
      (value: A): void => {
        if (!streams.delete(stop)) return
        if (closes(value)) discard(entity)
        table.release(entity)
        finish(value)
      }
    const own: HandlerRun = {
      ...run,
      answer: ending(run.answer),
      fail: ending(run.fail, isDefect),
      end: ending(run.end)
    }
    table.use(entity)
    streams.add(stop)
    const close = effectStreamHandler(
      generate,
      Context.add(services, HeldKey, heldWhileClosing(entity)),
      true,
      method.isTraced.server && method.name
    )(asked, own)
    return close
  }
