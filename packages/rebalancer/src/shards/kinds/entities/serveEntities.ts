/** The owner's side of a kind with `rpcs`: it runs each call and each stream at the entity of its key. */
import { type Alarm, makeAlarm } from "@coterie/membership/internal/alarm"
import { checkOptions, duration, timeProblem } from "@coterie/membership/internal/options"
import { Cause, Clock, Context, Duration, Effect, Function, Predicate, Schema, type Scope, Stream } from "effect"
import type { StandardSchemaV1 } from "effect/StandardSchema"

import type { NoAnswer } from "../../calls/Attempt.ts"
import { type Abort, effectHandler, type HandlerRun, withoutSpan } from "../../calls/handlers.ts"
import { HeldKey } from "../../calls/HeldKey.ts"
import { type KeyQueues, oneAtATime, refuseQueued } from "../../calls/oneAtATime.ts"
import { describeThrown } from "../../calls/values.ts"
import { RequestHandler } from "../../host/requestHandler.ts"
import type { ShardQuestion, ShardSubscription } from "../../model/ShardQuestion.ts"
import { effectStreamHandler, type StreamCall } from "../../streams/streamHandler.ts"
import { isDefect } from "../errorCodec.ts"
import { encodeItems, encodeOutcome, standardSchema } from "../kindHandlers.ts"
import { asAnnotated } from "../messageCodec.ts"
import { type Entity, EntityTable, type Start } from "./EntityTable.ts"
import type { Method, MethodRequest } from "./methodCodecs.ts"
import type { EntityOptions } from "./Methods.ts"

type Handlers = Readonly<Record<string, unknown>>

const Options = Schema.Struct({ idle: duration("1 minute") }).check(
  Schema.makeFilter((options) => timeProblem(options, { endless: true }))
)

/** The shards that have entities now. A second table would give a key a second entity. */
const served = new WeakSet<object>()

type Handle<Handled> = (...args: ReadonlyArray<unknown>) => Handled
type Build = (key: string) => Effect.Effect<Handlers, unknown, Scope.Scope>

/** `of` and `entities` of a kind. */
export const kindEntities = (methods: ReadonlyArray<Method>) => ({
  of: Function.identity,
  entities: (build: Build, options?: EntityOptions) => serveEntities(methods, build, options)
})

const serveEntities = Effect.fnUntraced(function* (
  methods: ReadonlyArray<Method>,
  build: Build,
  options: EntityOptions = {}
) {
  const { idle } = yield* checkOptions("entities", Options, options)
  const requests = yield* RequestHandler
  if (served.has(requests)) return yield* Effect.die(new Error("entities was called twice in the run of one shard"))
  const services = withoutSpan(yield* Effect.context())
  const queues: KeyQueues = new Map()
  const table = new EntityTable({
    build,
    services,
    clock: yield* Clock.Clock,
    idleMillis: Duration.toMillis(idle),
    refuseQueued: (key, reply) => refuseQueued(queues, key, reply)
  })
  yield* Effect.acquireRelease(
    Effect.sync(() => served.add(requests)),
    () => Effect.map(table.closeAll, () => served.delete(requests))
  )
  const calls = oneAtATime(table.handler(startCall(table, services)), queues)
  const streams = table.handler(startStream(table, services, requests))
  yield* requests.offer({ kind: "call", handler: calls, schema: requestSchema(methods, false) })
  yield* requests.offer({ kind: "stream", handler: streams, schema: requestSchema(methods, true) })
})

const requestSchema = (methods: ReadonlyArray<Method>, ofStreams: boolean): StandardSchemaV1 => {
  const byName = new Map<unknown, Method>(
    methods.filter(({ isStream }) => isStream === ofStreams).map((method) => [method.name, method])
  )
  return standardSchema((sent) => {
    const { value } = asAnnotated(sent)
    const type = Predicate.hasProperty(value, "type") ? value.type : undefined
    const method = byName.get(type)
    if (method !== undefined) return method.request.decode(sent)
    throw new TypeError(`the owner has no ${ofStreams ? "stream" : "method"} called ${describeThrown(type)}`)
  })
}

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
  (table: EntityTable<Handlers>, services: Context.Context<never>): Start<Handlers> =>
  (entity, asked, run) => {
    const { method, payload } = requestOf(asked)
    let limit: Alarm | undefined
    let hasEnded = false
    let isInterrupted = false
    const end = (finish: () => void): void => {
      hasEnded = true
      limit?.clear()
      table.release(entity)
      finish()
    }
    const handle = () => Effect.scoped(handlerOf<Effect.Effect<unknown, unknown, Scope.Scope>>(entity, method)(payload))
    table.use(entity)
    const interrupt = effectHandler(
      () => encodeOutcome(handle, method),
      services,
      method.isTraced.server && method.name
    )(asked, {
      ...run,
      answer: (value) => end(() => run.answer(value)),
      fail: (thrown) => {
        if (isDefect(thrown)) table.close(entity)
        // Nobody else hears of it if the caller has given up.
        if (isDefect(thrown) && limit !== undefined)
          run.count(Cause.fail(isInterrupted ? "it outlasted its caller by handOver" : asAnnotated(thrown).value))
        end(() => (isInterrupted ? run.end(overdue) : run.fail(thrown)))
      }
    })
    const stop = (): void => {
      isInterrupted = true
      table.close(entity)
      interrupt()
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
  (
    table: EntityTable<Handlers>,
    services: Context.Context<never>,
    requests: RequestHandler["Service"]
  ): Start<Handlers> =>
  (entity, asked, run) => {
    const { method, payload } = requestOf(asked)
    const handle = ({ last, resume }: ShardSubscription<unknown, unknown>) =>
      Stream.scoped(handlerOf<Stream.Stream<unknown, unknown, Scope.Scope>>(entity, method)(payload, { last, resume }))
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
        if (closes(value)) table.close(entity)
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
