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
  type HandlerRun,
  thrownBy,
  withoutSpan
} from "../../calls/handlers.ts"
import { HeldKey } from "../../calls/HeldKey.ts"
import { KeyQueues } from "../../calls/oneAtATime.ts"
import { describeThrown } from "../../calls/values.ts"
import { RequestHandler } from "../../host/requestHandler.ts"
import { ShardLease } from "../../model/ShardLease.ts"
import type { ShardQuestion, ShardSubscription } from "../../model/ShardQuestion.ts"
import { effectStreamHandler, type StreamCall } from "../../streams/streamHandler.ts"
import { isDefect } from "../errorCodec.ts"
import { encodeItems, encodeOutcome, standardSchema } from "../kindHandlers.ts"
import { asAnnotated } from "../messageCodec.ts"
import { type Entity, EntityTable, type Start } from "./EntityTable.ts"
import type { Method, MethodRequest } from "./methodCodecs.ts"
import { methodMetrics } from "./methodMetrics.ts"
import type { AlarmOptions, EntityOptions } from "./Methods.ts"
import { alarmMethod, alarmType, noteDeadline, ringIfDue, serveAlarms } from "./serveAlarms.ts"
import type { WakeUps } from "./WakeUps.ts"
import { warnAboutKey } from "./warnAboutKey.ts"

type Handlers = Readonly<Record<string, unknown>>

const Options = Schema.Struct({
  idle: duration("1 minute"),
  limit: withDefault(Schema.Int.check(Schema.isGreaterThan(0)), 250_000)
}).check(Schema.makeFilter((options) => timeProblem(options, { endless: true })))

/** The shards that have entities now. A second table would give a key a second entity. */
const served = new WeakSet<object>()

type Handle<Handled> = (...args: ReadonlyArray<unknown>) => Handled
type Build = (key: string) => Effect.Effect<Handlers, unknown, Scope.Scope>

type AllOptions = EntityOptions & Partial<AlarmOptions>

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
  /** Closes an entity whose memory may be out of date. */
  readonly discard: (entity: Entity<Handlers>) => void
}

/** A write that has failed may have stored a deadline, so the next entity is built after this long without a call. */
const rebuildMillis = 1000

const serveEntities = Effect.fnUntraced(function* (
  { methods, shards }: { readonly methods: ReadonlyArray<Method>; readonly shards: number },
  build: Build,
  options: AllOptions
) {
  const { idle, limit } = yield* checkOptions("entities", Options, options, ["alarms"])
  const checkMembers = yield* checkAlarms(methods, options)
  const requests = yield* RequestHandler
  if (served.has(requests)) return yield* Effect.die(new Error("entities was called twice in the run of one shard"))
  const services = withoutSpan(yield* Effect.context())
  const fork = forkHandlersWith(services)
  const clock = yield* Clock.Clock
  const alarms = options.alarms && (yield* serveAlarms(options.alarms, shards))
  const wakeUps = alarms?.wakeUps
  const metricsOf = methodMetrics((yield* ShardLease).kind, services)
  const methodOf = (asked: ShardQuestion<unknown>) => metricsOf(requestOf(asked).method)
  const queues = new KeyQueues({ open: requests.open, methodOf, whyStuck: (key) => table.whyNotLive(key) })
  const table: EntityTable<Handlers> = new EntityTable({
    build: (key) => Effect.map(build(key), checkMembers),
    services,
    fork,
    clock,
    idleMillis: Duration.toMillis(idle),
    limit,
    warn: yield* warnAboutKey,
    onBuilt: (entity) => wakeUps && noteDeadline(wakeUps, entity),
    refuseQueued: (key, reply) => queues.refuse(key, reply)
  })
  yield* Effect.acquireRelease(
    Effect.sync(() => served.add(requests)),
    () => Effect.map(table.closeAll, () => served.delete(requests))
  )
  const discard = (entity: Entity<Handlers>): void => {
    table.close(entity)
    wakeUps?.noLaterThan(entity.key, clock.currentTimeMillisUnsafe() + rebuildMillis)
  }
  const serving = { table, services, fork, requests, metricsOf, wakeUps, discard }
  const calls = table.handler(startCall(serving), (asked, change) => methodOf(asked).countWaiting(change))
  const named = (ofStreams: boolean) =>
    new Map(methods.filter(({ isStream }) => isStream === ofStreams).map((method) => [method.name, method]))
  const callable = alarms === undefined ? named(false) : named(false).set(alarmType, alarmMethod)
  yield* requests.offer({ kind: "call", handler: queues.oneAtATime(calls), schema: requestSchema(callable, "method") })
  const streams = table.handler(startStream(serving))
  yield* requests.offer({ kind: "stream", handler: streams, schema: requestSchema(named(true), "stream") })
  if (alarms !== undefined) yield* alarms.start
})

const alarmMembers = ["alarm", "alarmAt"]

const refuse = (detail: string) => Effect.die(new OptionInvalid({ of: "entities", option: "alarms", detail }))

/** Returns a check of each entity, for programs without a compiler: their alarms would otherwise never ring. */
const checkAlarms = (methods: ReadonlyArray<Method>, { alarms }: AllOptions) => {
  const taken = methods.find(({ name }) => alarmMembers.includes(name))
  if (alarms !== undefined && !Predicate.isFunction(alarms)) return refuse("alarms must be a function")
  if (alarms !== undefined && taken !== undefined)
    return refuse(`alarms cannot be combined with a method called ${taken.name}; rename the method`)
  return Effect.succeed((handlers: Handlers): Handlers => {
    const hasAlarm = taken === undefined && alarmMembers.every((name) => Predicate.isFunction(handlers[name]))
    if (hasAlarm === (alarms !== undefined)) return handlers
    throw new TypeError("an alarm needs the entity's members alarm and alarmAt, and the option alarms of entities")
  })
}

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

/**
 * A handler goes on when its caller gives up. Suppose that it were interrupted while the database works on its write.
 * The key's next handler could read before that write commits, and the fencing token would not help, because both have
 * the same. So it is interrupted only after `handOver`, and then the entity closes too: its memory may be out of date.
 */
const startCall =
  ({ discard, fork, metricsOf, table, wakeUps }: Serving): Start<Handlers> =>
  (entity, asked, run) => {
    const { method, payload } = requestOf(asked)
    const startMillis = monotonicMillisOf(run.clock)
    let limit: Alarm | undefined
    let hasEnded = false
    let isInterrupted = false
    const end = (): void => {
      hasEnded = true
      limit?.clear()
      metricsOf(method).observe(monotonicMillisOf(run.clock) - startMillis)
      if (wakeUps !== undefined && entity.state === "live") noteDeadline(wakeUps, entity)
      table.release(entity)
    }
    const handle = () =>
      Effect.scoped(
        method === alarmMethod
          ? ringIfDue(table, entity, payload)
          : handlerOf<Effect.Effect<unknown, unknown, Scope.Scope>>(entity, method)(payload)
      )
    table.use(entity)
    const fiber = fork(encodeOutcome(handle, method), run, method.isTraced.server && method.name)
    fiber.addObserver((exit) => {
      if (Exit.isSuccess(exit)) {
        end()
        return run.answer(exit.value)
      }
      const thrown = thrownBy(exit.cause)
      if (isDefect(thrown)) discard(entity)
      // Nobody else hears of it if the caller has given up.
      if (limit !== undefined && !(thrown instanceof DeclaredError))
        run.count(Cause.fail(isInterrupted ? "it outlasted its caller by handOver" : asAnnotated(thrown).value))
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
      if (limit === undefined) (limit = makeAlarm(run.clock, stop)).setIn(run.handOverMillis)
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
    // A closing entity waits for the stream's finalizers, so they cannot call its key.
    const held = {
      ...entity.held,
      get isHeld() {
        return entity.state === "closing" && entity.users > 0
      }
    }
    const close = effectStreamHandler(
      generate,
      Context.add(services, HeldKey, held),
      true,
      method.isTraced.server && method.name
    )(asked, own)
    return close
  }
