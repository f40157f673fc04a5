/** The caller's side of a call: it makes attempts until one is taken or the time is over, and ends with one outcome. */
import { monotonicMillisOf, type NodeId } from "@coterie/membership"
import { type Alarm, makeAlarm } from "@coterie/membership/alarm"
import { Clock, Duration, Effect, Latch, Metric, Option, Result, type Schema } from "effect"

import type { NoAnswer, Reply, Send, Withdraw } from "../calls/Attempt.ts"
import { decodeThrown, decodeValue, describeThrown, type Encoded, encodeValue } from "../calls/values.ts"
import { shardOfKey } from "../core/shardOfKey.ts"
import { ShardCallFailed } from "../ShardCallFailed.ts"
import type { ShardCallOptions, ShardsService } from "../ShardsService.ts"

/** The way to the owners of some shards. */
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
}

/** The answer, or why there is none. */
export type CallResult<Answer = unknown> = Result.Result<Answer, ShardCallFailed>

/** A call is refused if its signal is aborted already. Later the signal is not looked at. */
type CallerOptions = ShardCallOptions & { readonly signal?: AbortSignal | undefined }

/** The calls that one process makes to the shards of one name. */
export interface Caller {
  /** Starts a call, and returns how to abort it. `onResult` is called once, possibly before this returns. */
  readonly call: <Answer>(
    key: string,
    question: unknown,
    options: CallerOptions | undefined,
    onResult: (result: CallResult<Answer>) => void
  ) => () => void
  /** Returns once no call has been open for this long. */
  readonly quietFor: (duration: Duration.Input) => Effect.Effect<void>
  /** Refuses further calls, and returns when the open ones have ended. */
  readonly finish: Effect.Effect<void>
}

/** Without a timeout, a call waits this long for an owner, and as long again for the answer. */
const defaultMillis = 5000

/** No further attempt starts in this last part of a call's time, so that the owner's "not run" arrives before the timeout. */
const reserveMillisMax = 250

/** An owner holds an attempt at most this long while its shard starts. */
const waitMillisMax = 60_000

/** Between attempts. A shard that moves is usually elsewhere within milliseconds. */
const pauseMillis = { first: 5, factor: 1.5, longest: 200 }

const openCallsMax = 100_000
const openBytesMax = 256 * 1024 * 1024
const keyLengthMax = 1024 * 1024

const callsMade = Metric.counter("shards_calls_total", {
  description: "Calls that this process made, by outcome: answered, failed, notRun or unknown",
  incremental: true
})

/** A caller. When the scope closes, it ends the open calls at once. */
export const makeCaller = Effect.fnUntraced(function* (route: Route) {
  const context = yield* Effect.context()
  const counter = (outcome: string) => Metric.withAttributes(callsMade, { space: route.name, outcome })
  const counters = {
    answered: counter("answered"),
    failed: counter("failed"),
    notRun: counter("notRun"),
    unknown: counter("unknown")
  }
  const wantsNews = Latch.makeUnsafe()
  const calls: Calls = {
    route,
    clock: yield* Clock.Clock,
    open: new Set(),
    openBytes: 0,
    started: 0,
    isIdle: Latch.makeUnsafe(true),
    isStopped: false,
    wantsNews,
    count: (outcome) => counters[outcome].updateUnsafe(1, context)
  }
  // One request for news serves all calls that wait.
  yield* wantsNews.await.pipe(
    Effect.andThen(wantsNews.close),
    Effect.andThen(route.refresh),
    Effect.andThen(Effect.sleep(pauseMillis.first)),
    Effect.forever,
    Effect.forkScoped
  )
  const stop = (): void => {
    calls.isStopped = true
    for (const call of calls.open) giveUp(calls, call, "stopped", "this process stopped")
  }
  yield* Effect.addFinalizer(() => Effect.sync(stop))

  const quietFor = Effect.fnUntraced(function* (duration: Duration.Input) {
    for (let seen = -1; seen !== calls.started;) {
      yield* calls.isIdle.await
      seen = calls.started
      yield* Effect.sleep(duration)
    }
  })
  return {
    call: (key, question, options, onResult) =>
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- The type of answers is the user's promise.
      start(calls, { key, question, options, onResult: onResult as Asker["onResult"] }),
    quietFor,
    finish: Effect.suspend(() => {
      calls.isStopped = true
      return calls.isIdle.await
    })
  } satisfies Caller
})

/** `Shards.call` by a caller. */
export const effectCall = (caller: Caller): ShardsService["call"] =>
  Effect.fn("Shards.call")((key, question, options) =>
    Effect.callback<Schema.Json, ShardCallFailed>((resume) =>
      Effect.sync(
        caller.call<Schema.Json>(key, question, options, (result) => resume(Effect.fromResult(result)))
      )
    )
  )

interface Calls {
  readonly route: Route
  readonly clock: Clock.Clock
  readonly open: Set<Call>
  /** Size of the open calls' keys and questions. */
  openBytes: number
  /** How many calls have ever started. */
  started: number
  readonly isIdle: Latch.Latch
  isStopped: boolean
  readonly wantsNews: Latch.Latch
  readonly count: (outcome: "answered" | ShardCallFailed["outcome"]) => void
}

/** Whom a result goes to. */
interface Asker {
  readonly key: string
  readonly shard: number
  readonly onResult: (result: CallResult) => void
}

interface Call extends Asker {
  readonly question: Encoded
  /** Undefined for the default. */
  readonly timeoutMillis: number | undefined
  /** When the call ends unless an owner has taken it. */
  readonly deadlineMillis: number
  /** When the last attempt may start. */
  readonly lastAttemptMillis: number
  /** Ends an attempt or a pause. */
  readonly alarm: Alarm
  /** Set during an attempt. */
  withdraw: Withdraw | undefined
  /** Why the latest attempt was not taken. */
  refusal: NoAnswer | undefined
  pauseMillis: number
}

interface Request extends Omit<Asker, "shard"> {
  readonly question: unknown
  readonly options: CallerOptions | undefined
}

const start = (calls: Calls, request: Request): (() => void) => {
  const { key, onResult } = request
  // Callers in plain JavaScript can pass anything.
  const isKey = typeof key === "string" && key.length <= keyLengthMax
  const asker = {
    key: isKey ? key : describeThrown(key),
    shard: isKey ? shardOfKey(key, calls.route.count) : -1,
    onResult
  }
  const prepared = isKey
    ? prepare(calls, request)
    : notRun("invalidQuestion", `a key is a string of at most ${keyLengthMax} characters`)
  if ("code" in prepared) {
    report(calls, asker, prepared)
    return () => undefined
  }
  const { question, timeoutMillis } = prepared
  const nowMillis = monotonicMillisOf(calls.clock)
  const totalMillis = timeoutMillis ?? defaultMillis
  const call: Call = {
    key,
    shard: asker.shard,
    onResult,
    question,
    timeoutMillis,
    deadlineMillis: nowMillis + totalMillis,
    lastAttemptMillis: nowMillis + totalMillis - Math.min(reserveMillisMax, totalMillis / 2),
    alarm: makeAlarm(calls.clock, (wokeMillis) => wake(calls, call, wokeMillis)),
    withdraw: undefined,
    refusal: undefined,
    pauseMillis: pauseMillis.first
  }
  calls.open.add(call)
  calls.openBytes += key.length + question.length
  calls.started += 1
  calls.isIdle.closeUnsafe()
  attempt(calls, call, nowMillis)
  return () => giveUp(calls, call, "aborted", abortedDetail)
}

const abortedDetail = "the caller aborted the call"

const notRun = (code: NoAnswer["code"], detail: string): NoAnswer => ({ _tag: "NotRun", code, detail })

const prepare = (
  calls: Calls,
  { options, question }: Request
): Pick<Call, "question" | "timeoutMillis"> | NoAnswer => {
  if (options?.signal?.aborted === true) return notRun("aborted", abortedDetail)
  if (calls.isStopped) return notRun("stopped", "this process has stopped taking part")
  if (calls.open.size >= openCallsMax || calls.openBytes >= openBytesMax)
    return notRun("overloaded", `this process has ${openCallsMax} calls or 256 MiB of questions open`)
  const timeout = options?.timeout
  const timeoutMillis = timeout === undefined ? undefined : millisOf(timeout)
  if (timeoutMillis !== undefined && !(timeoutMillis > 0))
    return notRun("invalidQuestion", `timeout must be a time above zero, such as "5 seconds" or 5000 (ms)`)
  try {
    return { question: encodeValue(question), timeoutMillis }
  } catch (thrown) {
    return notRun("invalidQuestion", `the question cannot be sent: ${describeThrown(thrown)}`)
  }
}

const millisOf = (time: Duration.Input): number =>
  typeof time === "number"
    ? time
    : Option.match(Duration.fromInput(time), { onNone: () => NaN, onSome: Duration.toMillis })

const attempt = (calls: Calls, call: Call, nowMillis: number): void => {
  const { name, self, send } = calls.route
  const { key, question, shard } = call
  const waitMillis = Math.floor(Math.max(0, Math.min(call.lastAttemptMillis - nowMillis, waitMillisMax)))
  const timeoutMillis = call.timeoutMillis === undefined ? defaultMillis : call.deadlineMillis - nowMillis
  call.alarm.set(nowMillis + timeoutMillis)
  let hasReply = false as boolean
  const withdraw = send({ name, shard, key, from: self, question, waitMillis, timeoutMillis }, (reply) => {
    hasReply = true
    if (!calls.open.has(call)) return
    call.withdraw = undefined
    if (reply._tag === "Retry") pause(calls, call, reply)
    else end(calls, call, reply)
  })
  if (!hasReply) call.withdraw = withdraw
}

const pause = (calls: Calls, call: Call, refusal: NoAnswer): void => {
  if (refusal.code === "noOwner" && calls.route.isLastToStop?.() === true)
    return end(calls, call, notRun("noOwner", "this process is stopping, and no other can take the shard"))
  call.refusal = refusal
  calls.wantsNews.openUnsafe()
  const nextMillis = monotonicMillisOf(calls.clock) + call.pauseMillis
  call.alarm.set(nextMillis < call.lastAttemptMillis ? nextMillis : call.deadlineMillis)
  call.pauseMillis = Math.min(call.pauseMillis * pauseMillis.factor, pauseMillis.longest)
}

const wake = (calls: Calls, call: Call, nowMillis: number): void => {
  if (call.withdraw === undefined && nowMillis < call.deadlineMillis) return attempt(calls, call, nowMillis)
  const time = Duration.format(Duration.millis(call.timeoutMillis ?? defaultMillis))
  if (call.withdraw?.() === false)
    return end(calls, call, {
      _tag: "Unknown",
      code: "timeout",
      detail: `its owner did not answer within ${time}`
    })
  const { code, detail } = call.refusal ?? notSent
  end(calls, call, notRun(code, `${detail} (waited ${time})`))
}

const notSent = notRun("timeout", "the call was still waiting for a connection or for its turn")

const giveUp = (calls: Calls, call: Call, code: NoAnswer["code"], detail: string): void => {
  if (!calls.open.has(call)) return
  end(calls, call, { _tag: call.withdraw?.() === false ? "Unknown" : "NotRun", code, detail })
}

const end = (calls: Calls, call: Call, reply: Reply): void => {
  if (!calls.open.delete(call)) return
  calls.openBytes -= call.key.length + call.question.length
  call.alarm.clear()
  report(calls, call, reply)
  if (calls.open.size === 0) calls.isIdle.openUnsafe()
}

const report = (calls: Calls, asker: Asker, reply: Reply): void => {
  const result = resultOf(calls.route.name, asker, reply)
  calls.count(Result.isSuccess(result) ? "answered" : result.failure.outcome)
  asker.onResult(result)
}

const resultOf = (name: string, asker: Asker, reply: Reply): CallResult => {
  const { key, shard } = asker
  if (!("value" in reply)) {
    const reason = reply._tag === "Unknown" ? "noAnswer" : "noOwner"
    return Result.fail(
      new ShardCallFailed({ name, key, shard, reason, code: reply.code, detail: reply.detail })
    )
  }
  try {
    if (reply._tag === "Answered") return Result.succeed(decodeValue(reply.value))
    const error = decodeThrown(reply.value)
    const detail = `its handler failed: ${describeThrown(error)}`
    return Result.fail(
      new ShardCallFailed({ name, key, shard, reason: "noAnswer", code: "handlerFailed", detail, error })
    )
  } catch (thrown) {
    const detail = `the handler ran, but its answer is unreadable: ${describeThrown(thrown)}`
    return resultOf(name, asker, { _tag: "Unknown", code: "invalidAnswer", detail })
  }
}
