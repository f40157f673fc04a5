/**
 * The caller's side of a call: when it is retried, and what its outcome is.
 *
 * The caller's table of owners lags behind each move, so a call must be retried. But a handler may charge a card, so it
 * must not run twice. Suppose that a calls shard 7 at b, just after the shard has left for c. b replies `Retry`, which
 * promises that the handler did not run and will not. a asks for the new owners, pauses, and tries c. If instead the
 * connection breaks after a has sent the call, b may have run the handler. The call then ends as `unknown`, although c
 * could take it and time remains.
 *
 * What must hold: one attempt is open at a time, and only `Retry` leads to another. A call ends once, and as `notRun`
 * only if that is certain. At a timeout or an abort, the attempt is withdrawn, and the outcome is `unknown` if it has
 * already been sent to another process or its handler has started. A stream or a connection is also retried after a
 * lost owner, but only until it opens (`channelReply`).
 *
 * `Attempt.ts` has the replies. The owner gives them in `host/requestHandler.ts`, and `outboundConnection.ts`,
 * `connectionPool.ts` and `messageCalls.ts` turn network failures into them.
 */
import { monotonicMillisOf, type NodeId } from "@coterie/membership"
import { type Alarm, makeAlarm } from "@coterie/membership/internal/alarm"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { unknownAmong, type UnknownOption } from "@coterie/membership/internal/options"
import { Clock, Context, Duration, Effect, Latch, Metric, Result, type Schema, Tracer } from "effect"

import { shardOfKey } from "../core/shardOfKey.ts"
import { ShardCallFailed } from "../model/ShardCallFailed.ts"
import type { ShardCallOptions, ShardsService } from "../model/ShardsService.ts"
import { Annotated } from "./Annotated.ts"
import { type NoAnswer, ownerLost, type Reply, type Send, type Withdraw } from "./Attempt.ts"
import { CallOrigin, type OwnCall } from "./CallOrigin.ts"
import type { Channel } from "./Channel.ts"
import { HeldKey } from "./HeldKey.ts"
import {
  checkRequest,
  defaultTimeoutMillis,
  type Finishing,
  locateKey,
  makeOpenRequests,
  type OpenRequests,
  unsendableQuestion
} from "./openRequests.ts"
import { Slab } from "./Slab.ts"
import { type CallerSpan, isTraced, type NamedCall, propagated, spanAttributes, spanName } from "./spans.ts"
import {
  decodeAnnotated,
  decodeAnnotatedThrown,
  decodeValue,
  describeThrown,
  type Encoded,
  encodeValue
} from "./values.ts"

/** Routes calls to the shards' owners. */
export interface Route {
  readonly name: string
  readonly count: number
  readonly self: NodeId
  /** Makes an attempt at the owner that is known now. */
  readonly send: Send
  /** Asks for news of the owners. */
  readonly refresh: Effect.Effect<unknown>
  /** Whether this process is stopping as the last one, so that a call need not wait for a next owner. */
  readonly isLastToStop?: () => boolean
  /** What this process is waiting for while no coordinator gives out shards, if it knows. */
  readonly waitsFor?: () => string | undefined
}

/** The answer, or why there is none. */
export type CallResult<Answer = unknown> = Result.Result<Answer, ShardCallFailed>

/** The options of one call, with what only this package may set. */
export interface CallerOptions extends ShardCallOptions {
  /** The call is refused if this is aborted already. Later it is not looked at. */
  readonly signal?: AbortSignal | undefined
  /**
   * Makes the call a stream or a connection. `timeout` then ends when the channel opens, and a stop does not wait for
   * it.
   */
  readonly channel?: Channel
  /**
   * Called in place of `onResult` when the owner is lost. Thousands of streams reopen together, and an error for each
   * would cost more than that.
   */
  readonly onOwnerLost?: () => void
  /** How many owners in a row a stream has lost abruptly. Its reader keeps this from one call to the next. */
  readonly lost?: { owners: number }
  /** The key of the handler that makes this call. */
  readonly held?: HeldKey | undefined
  /** The shard or the handler that makes this call. */
  readonly origin?: CallOrigin | undefined
  readonly span?: CallerSpan | undefined
  /** What the user has passed and the entrance does not know. The call is then refused. */
  readonly unknown?: UnknownOption | undefined
}

/** The calls that one process makes to the shards of one name. */
export interface Caller extends Finishing {
  /** The number of shards. */
  readonly count: number
  readonly clock: Clock.Clock
  /** Starts a call, and returns how to abort it. `onResult` is called once, possibly before this returns. */
  readonly call: <Answer>(
    key: string,
    question: unknown,
    options: CallerOptions | undefined,
    onResult: (result: CallResult<Answer>) => void
  ) => () => void
  /** Makes a stop wait, as it does for a call, until the returned function is called. */
  readonly holdStop: () => () => void
}

/**
 * No further attempt starts in this last part of a call's time, so that the owner's "not run" arrives before the
 * timeout.
 */
const reserveMillisMax = 250

/** An owner holds an attempt at most this long. The next attempt has lost its place in its key's queue. */
const waitMillisMax = 7 * 86_400_000

/**
 * A stream that ends its owner's process, for example by using all its memory, would end one process after the other.
 * So it fails after this many abrupt losses in a row, each soon after the one before.
 */
const losses = { max: 3, soonMillis: 60_000 }

const lostTooOften: NoAnswer = {
  _tag: "Unknown",
  code: "ownerLost",
  detail: `${losses.max} owners in a row were lost abruptly, soon after they got this stream; its handler may be the cause`
}

/** Between attempts. A shard that moves is usually elsewhere within milliseconds. */
const pauseMillis = { first: 5, factor: 1.5, longest: 200 }

const openBytesMax = 256 * 1024 * 1024

/** With its attributes built in: `Metric.withAttributes` makes a context at each update. */
const callsMade = (kind: string, outcome: string) =>
  Metric.counter("shards_calls_total", {
    description: "Calls that this process made, by outcome: answered, failed, notRun or unknown",
    incremental: true,
    attributes: { space: kind, outcome }
  })

/** A caller. When the scope closes, it ends the open calls at once. */
export const makeCaller = Effect.fnUntraced(function* (route: Route) {
  const context = yield* Effect.context()
  const answered = callsMade(route.name, "answered")
  const needsOwners = Latch.makeUnsafe()
  const clock = yield* Clock.Clock
  const calls: Calls = {
    route,
    clock,
    alarm: makeAlarm(clock, (nowMillis) => wakeDue(calls, nowMillis)),
    wakeMillis: Infinity,
    open: new Slab(),
    openBytes: 0,
    requests: makeOpenRequests("calls"),
    channels: makeOpenRequests("streams and connections"),
    needsOwners,
    count: (outcome) => (outcome === "answered" ? answered : callsMade(route.name, outcome)).updateUnsafe(1, context)
  }
  // One request for the new owners serves all waiting calls.
  yield* needsOwners.await.pipe(
    Effect.andThen(needsOwners.close),
    Effect.andThen(route.refresh),
    Effect.andThen(Effect.sleep(pauseMillis.first)),
    Effect.forever,
    keepRunning("shards"),
    Effect.forkScoped
  )
  const stop = (): void => {
    calls.requests.stop()
    calls.channels.stop()
    calls.alarm.clear()
    for (const call of calls.open.values()) giveUp(calls, call, "stopped", "this process stopped")
  }
  yield* Effect.addFinalizer(() => Effect.sync(stop))

  return {
    count: route.count,
    clock,
    call: (key, question, options, given) => {
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- The type of answers is the user's promise.
      const onResult = given as Recipient["onResult"]
      return start(calls, { key, question, options, onResult, readsNotes: question instanceof Annotated })
    },
    holdStop: calls.requests.hold,
    ...calls.requests.finishing
  } satisfies Caller
})

const callOptions = ["timeout"]

/** The `call` of a caller. It is no `Effect.fn`, whose stack trace would be the largest cost of a call. */
export const effectCall =
  (caller: Caller): ShardsService["call"] =>
  (key, question, options?: NamedCall) =>
    Effect.contextWith((context: Context.Context<never>) => {
      const held = Context.get(context, HeldKey)
      const origin = Context.get(context, CallOrigin)
      const send = (span?: Tracer.AnySpan) =>
        Effect.callback<Schema.Json, ShardCallFailed>((resume) => {
          const own = {
            timeout: options?.timeout,
            held,
            origin,
            span: propagated(span),
            unknown: unknownAmong(callOptions, options)
          }
          return Effect.sync(
            caller.call<Schema.Json>(key, question, own, (result) => resume(Effect.fromResult(result)))
          )
        })
      if (options?.[spanName] === false) return send(Context.getOrUndefined(context, Tracer.ParentSpan))
      if (!isTraced(context)) return send()
      const attributes = spanAttributes(locateKey(key, caller.count))
      return Effect.useSpan(options?.[spanName] ?? "Shards.call", { kind: "client", attributes }, send)
    })

interface Calls {
  readonly route: Route
  readonly clock: Clock.Clock
  /** Rings at `wakeMillis`, when the earliest call may be due. */
  readonly alarm: Alarm
  wakeMillis: number
  readonly open: Slab<Call>
  /** Size of the open calls' keys and questions. */
  openBytes: number
  readonly requests: OpenRequests
  readonly channels: OpenRequests
  readonly needsOwners: Latch.Latch
  readonly count: (outcome: "answered" | ShardCallFailed["outcome"]) => void
}

interface Recipient {
  readonly key: string
  readonly options: CallerOptions | undefined
  readonly onResult: (result: CallResult) => void
  readonly readsNotes: boolean
}

interface Call extends Recipient {
  readonly shard: number
  readonly question: Encoded
  readonly own: OwnCall | undefined
  /** Undefined for the default: a call then waits that long for an owner, and as long again for the answer. */
  readonly timeoutMillis: number | undefined
  /** When the call ends unless an owner has taken it. */
  readonly deadlineMillis: number
  /** When the last attempt may start. */
  readonly lastAttemptMillis: number
  /** When its attempt or pause ends. */
  dueMillis: number
  slot: number
  /** Set during an attempt. */
  withdraw: Withdraw | undefined
  /** Whether its channel has opened. */
  isOpened: boolean
  /** Why the latest attempt was not taken. */
  refusal: NoAnswer | undefined
  pauseMillis: number
}

interface Request extends Recipient {
  readonly question: unknown
}

const start = (calls: Calls, request: Request): (() => void) => {
  const { key, onResult, options } = request
  const prepared = prepare(calls, request)
  if ("code" in prepared) {
    report(calls, request, { _tag: "NotRun", ...prepared })
    return () => undefined
  }
  const { question, timeoutMillis } = prepared
  const nowMillis = monotonicMillisOf(calls.clock)
  const totalMillis = timeoutMillis ?? defaultTimeoutMillis
  const call: Call = {
    key,
    shard: shardOfKey(key, calls.route.count),
    options,
    onResult,
    readsNotes: request.readsNotes,
    question,
    own: options?.origin?.beginCall(),
    timeoutMillis,
    deadlineMillis: nowMillis + totalMillis,
    lastAttemptMillis: nowMillis + totalMillis - Math.min(reserveMillisMax, totalMillis / 2),
    dueMillis: Infinity,
    slot: -1,
    withdraw: undefined,
    isOpened: false,
    refusal: undefined,
    pauseMillis: pauseMillis.first
  }
  call.slot = calls.open.add(call)
  calls.openBytes += key.length + question.length
  requestsOf(calls, call).begin()
  attempt(calls, call, nowMillis)
  return () => giveUp(calls, call, "aborted", abortedDetail)
}

const requestsOf = (calls: Calls, { options }: Recipient): OpenRequests =>
  options?.channel === undefined ? calls.requests : calls.channels

const abortedDetail = "the caller aborted the call"

const notRun = (code: NoAnswer["code"], detail: string): NoAnswer => ({ _tag: "NotRun", code, detail })

type Unsent = Omit<NoAnswer, "_tag">

const tooManyBytes: Unsent = { code: "overloaded", detail: "this process has 256 MiB of requests in flight" }

const ownKey: Unsent = {
  code: "ownKey",
  detail:
    "the handler of this key made the call, and calls of a key run one at a time; for later work, use an alarm, or FiberSet.makeRuntime in the entity's build"
}

const refusalOf = (calls: Calls, recipient: Recipient): Unsent | undefined => {
  const { held, signal } = recipient.options ?? {}
  if (signal?.aborted === true) return { code: "aborted", detail: abortedDetail }
  if (held?.isHeld === true && held.key === recipient.key && held.name === calls.route.name) return ownKey
  return requestsOf(calls, recipient).refusal() ?? (calls.openBytes >= openBytesMax ? tooManyBytes : undefined)
}

const prepare = (calls: Calls, request: Request): Pick<Call, "question" | "timeoutMillis"> | Unsent => {
  const { key, options, question } = request
  if (options?.unknown !== undefined) return { code: "invalidQuestion", detail: options.unknown.detail }
  const checked = checkRequest(key, options?.timeout)
  if (typeof checked !== "number") return checked
  const refusal = refusalOf(calls, request)
  if (refusal !== undefined) return refusal
  try {
    return {
      question: encodeValue(question),
      timeoutMillis: options?.timeout === undefined ? undefined : checked
    }
  } catch (thrown) {
    return unsendableQuestion(thrown)
  }
}

const attempt = (calls: Calls, call: Call, nowMillis: number): void => {
  const { name, self, send } = calls.route
  const { key, question, shard } = call
  const waitMillis = Math.floor(Math.max(0, Math.min(call.lastAttemptMillis - nowMillis, waitMillisMax)))
  const timeoutMillis = call.timeoutMillis === undefined ? defaultTimeoutMillis : call.deadlineMillis - nowMillis
  wakeAt(calls, call, nowMillis + timeoutMillis)
  let hasReply = false as boolean
  const channel = call.options?.channel && watchOpening(call, call.options.channel)
  const label = call.own?.label
  const span = call.options?.span
  const sent = { name, shard, key, from: self, question, waitMillis, timeoutMillis, channel, label, span }
  const withdraw = send(sent, (given) => {
    hasReply = true
    if (!isOpen(calls, call)) return
    call.withdraw = undefined
    const reply =
      channel === undefined
        ? given
        : countLoss(calls, call, given, nowMillis)
          ? lostTooOften
          : channelReply(call, given)
    if (reply._tag === "Retry") retryLater(calls, call, reply)
    else end(calls, call, reply)
  })
  if (!hasReply) call.withdraw = withdraw
}

/** Returns whether the stream has lost too many owners. */
const countLoss = ({ clock }: Calls, { options }: Call, reply: Reply, sinceMillis: number): boolean => {
  const lost = options?.lost
  if (lost === undefined || "value" in reply || reply.code !== "ownerLost") return false
  if (monotonicMillisOf(clock) - sinceMillis > losses.soonMillis) lost.owners = 0
  lost.owners = reply.isAbrupt === true ? lost.owners + 1 : 0
  return lost.owners >= losses.max
}

const watchOpening = (call: Call, { kind, open }: Channel): Channel => ({
  kind,
  open: (owner) => {
    call.isOpened = true
    call.dueMillis = Infinity
    return open(owner)
  }
})

/**
 * The user's code gets a channel only after it has opened. So until then any attempt may be repeated, and afterwards
 * none.
 */
const channelReply = ({ isOpened }: Call, reply: Reply): Reply => {
  if ("value" in reply) return reply
  if (isOpened) return reply._tag === "Retry" ? ownerLost : reply
  if (reply.code === "ownerLost") return { ...reply, _tag: "Retry", code: "unreachable" }
  return reply.code === "shardFailing" ? { ...reply, _tag: "Retry" } : reply
}

const retryLater = (calls: Calls, call: Call, refusal: NoAnswer): void => {
  if (refusal.code === "noOwner" && calls.route.isLastToStop?.() === true)
    return end(calls, call, notRun("noOwner", "this process is stopping, and no other can take the shard"))
  call.refusal = refusal
  calls.needsOwners.openUnsafe()
  const nextMillis = monotonicMillisOf(calls.clock) + call.pauseMillis
  wakeAt(calls, call, nextMillis < call.lastAttemptMillis ? nextMillis : call.deadlineMillis)
  call.pauseMillis = Math.min(call.pauseMillis * pauseMillis.factor, pauseMillis.longest)
}

const isOpen = (calls: Calls, call: Call): boolean => calls.open.get(call.slot) === call

const wakeAt = (calls: Calls, call: Call, dueMillis: number): void => {
  call.dueMillis = dueMillis
  if (dueMillis >= calls.wakeMillis) return
  calls.wakeMillis = dueMillis
  calls.alarm.set(dueMillis)
}

const wakeDue = (calls: Calls, nowMillis: number): void => {
  calls.wakeMillis = Infinity
  const due: Array<Call> = []
  for (const call of calls.open.values())
    if (call.dueMillis <= nowMillis) due.push(call)
    else wakeAt(calls, call, call.dueMillis)
  for (const call of due.toSorted((one, other) => one.dueMillis - other.dueMillis))
    if (isOpen(calls, call)) wake(calls, call, nowMillis)
}

const wake = (calls: Calls, call: Call, nowMillis: number): void => {
  if (call.withdraw === undefined && nowMillis < call.deadlineMillis) return attempt(calls, call, nowMillis)
  const time = Duration.format(Duration.millis(call.timeoutMillis ?? defaultTimeoutMillis))
  // The time is up. `withdraw` returns false if the handler may have run.
  if (call.withdraw?.() === false)
    return end(calls, call, {
      _tag: "Unknown",
      code: "timeout",
      detail: `its owner did not answer within ${time}`
    })
  const { code, detail } = call.refusal ?? notSent
  const cause = call.refusal && calls.route.waitsFor?.()
  end(calls, call, notRun(code, `${detail} (waited ${time})${cause === undefined ? "" : `: ${cause}`}`))
}

const notSent = notRun("timeout", "the call was still waiting for a connection or for its turn")

const giveUp = (calls: Calls, call: Call, code: NoAnswer["code"], detail: string): void => {
  if (!isOpen(calls, call)) return
  end(calls, call, { _tag: call.withdraw?.() === false ? "Unknown" : "NotRun", code, detail })
}

const end = (calls: Calls, call: Call, reply: Reply): void => {
  if (!calls.open.delete(call.slot, call)) return
  calls.openBytes -= call.key.length + call.question.length
  call.own?.end()
  report(calls, call, reply)
  requestsOf(calls, call).end()
}

const report = (calls: Calls, recipient: Recipient, reply: Reply): void => {
  const onOwnerLost = recipient.options?.onOwnerLost
  if (onOwnerLost !== undefined && "code" in reply && reply.code === "ownerLost" && reply !== lostTooOften)
    return onOwnerLost()
  const result = resultOf(calls.route, recipient, reply)
  if (recipient.options?.channel === undefined)
    calls.count(Result.isSuccess(result) ? "answered" : result.failure.outcome)
  recipient.onResult(result)
}

const resultOf = (route: Route, { key, readsNotes }: Recipient, reply: Reply): CallResult => {
  if (!("value" in reply)) {
    const reason = reply._tag === "Unknown" ? "noAnswer" : "noOwner"
    return failure(route, key, { reason, code: reply.code, detail: reply.detail })
  }
  try {
    if (reply._tag === "Answered") return Result.succeed((readsNotes ? decodeAnnotated : decodeValue)(reply.value))
    const thrown = decodeAnnotatedThrown(reply.value)
    const detail = `its handler failed: ${describeThrown(thrown.value)}`
    const error = readsNotes ? thrown : thrown.value
    return failure(route, key, { reason: "noAnswer", code: "handlerFailed", detail, error })
  } catch (thrown) {
    const detail = `the handler ran, but its response is unreadable: ${describeThrown(thrown)}`
    return failure(route, key, { reason: "noAnswer", code: "invalidAnswer", detail })
  }
}

const failure = (
  { count, name }: Route,
  key: string,
  cause: Pick<ShardCallFailed, "reason" | "code" | "detail" | "error">
): CallResult => Result.fail(new ShardCallFailed({ name, ...locateKey(key, count), ...cause }))
