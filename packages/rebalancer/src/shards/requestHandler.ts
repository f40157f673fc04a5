/** Where one shard's calls are handled while this process owns it. Each attempt gets one reply, and runs the handler at most once. */
import { type Alarm, makeAlarm } from "@coterie/membership/alarm"
import { type Clock, Context, Effect, Latch, type Scope } from "effect"
import type { StandardSchemaV1 } from "effect/StandardSchema"

import {
  type Attempt,
  type NoAnswer,
  notMine,
  refuse,
  type Reply,
  type Send,
  type Withdraw
} from "../calls/Attempt.ts"
import { makeCallQueue } from "../calls/callQueue.ts"
import { type Checked, checkQuestion } from "../calls/checkQuestion.ts"
import { type Account, computeMillis, switchAccount } from "../calls/computeTime.ts"
import type { Handler } from "../calls/handlers.ts"
import { Slots } from "../calls/Slots.ts"
import { describeThrown, encodeThrown, encodeValue } from "../calls/values.ts"

/** A handler, and the schema that its questions must pass. */
export interface Offer {
  readonly handler: Handler
  readonly schema?: StandardSchemaV1 | undefined
}

/** The calls to one shard. */
export class RequestHandler extends Context.Service<
  RequestHandler,
  {
    readonly ask: Send
    /** Answers with this handler until the scope closes. */
    readonly offer: (offer: Offer) => Effect.Effect<void, never, Scope.Scope>
    /** While there is no handler, calls get this reply at once. With undefined they wait for one. */
    readonly refuseWith: (reply: NoAnswer | undefined) => void
    /** Says why there is no handler yet, for the calls that wait for one in vain. With undefined, the work has not offered one. */
    readonly explainWait: (why: (() => string) | undefined) => void
    /** Takes no further call. */
    readonly close: () => void
    /** Takes no further call, aborts the handlers that run, and tells their callers that the outcome is unknown. */
    readonly cut: () => void
    /** Returns when no handler runs. */
    readonly idle: Effect.Effect<void>
  }
>()("@coterie/rebalancer/shards/requestHandler") {}

/** What a request handler needs. */
export interface RequestHandlerOptions {
  readonly clock: Clock.Clock
  /** Asked at the moment when a handler is to start. */
  readonly isMine: () => boolean
  /** How long a handler still counts as running after its caller gave up, in ms. */
  readonly abandonedMillis: number
  /** Who wants to know the compute time of a call that starts now, if anybody. */
  readonly meter: () => ((key: string, computeMillis: number) => void) | undefined
}

/** Maximum number of calls that run or wait at one shard. */
const callsMax = 20_000

const overloaded: NoAnswer = {
  _tag: "NotRun",
  code: "overloaded",
  detail: `the shard has ${callsMax} calls open`
}
const starting: NoAnswer = {
  _tag: "Retry",
  code: "starting",
  detail: "the shard's work did not call answer()"
}
const lost: NoAnswer = {
  _tag: "Unknown",
  code: "ownerLost",
  detail: "the shard left its owner during the call"
}

/** An attempt that waits or runs. */
interface Call {
  readonly attempt: Attempt
  /** Its place in `running`. */
  slot: number
  /** Undefined after the reply, and after the caller gave up. */
  onReply: ((reply: Reply) => void) | undefined
  /** Ends the wait for a handler, or for the end of an abandoned one. */
  alarm: Alarm | undefined
  /** Set once the handler has started. */
  abort: (() => void) | undefined
  /** Set when it has waited and is being asked anew. */
  forwarded: Withdraw | undefined
}

interface State extends RequestHandlerOptions {
  /** Calls that wait for a handler, in order. */
  readonly waiting: Set<Call>
  /** Calls that are being checked or handled. */
  readonly running: Slots<Call>
  readonly isIdle: Latch.Latch
  offer: Offer | undefined
  refusal: NoAnswer | undefined
  whyWaiting: (() => string) | undefined
  isClosed: boolean
}

/** Starts without a handler; `offer` adds one. */
export const makeRequestHandler = (options: RequestHandlerOptions): RequestHandler["Service"] => {
  const state: State = {
    ...options,
    waiting: new Set(),
    running: new Slots(),
    isIdle: Latch.makeUnsafe(true),
    offer: undefined,
    refusal: undefined,
    whyWaiting: undefined,
    isClosed: false
  }
  const replyToWaiting = (reply: NoAnswer): void => {
    for (const call of state.waiting) end(state, call, reply)
  }
  const close = (): void => {
    state.isClosed = true
    replyToWaiting(notMine)
  }
  return {
    ask: (attempt, onReply) => ask(state, attempt, onReply),
    offer: (offer) =>
      Effect.acquireRelease(
        Effect.sync(() => {
          state.offer = offer
          admitWaiting(state)
        }),
        () =>
          Effect.sync(() => {
            if (state.offer === offer) state.offer = undefined
          })
      ),
    refuseWith: (reply) => {
      state.refusal = reply
      if (reply !== undefined) replyToWaiting(reply)
    },
    explainWait: (why) => (state.whyWaiting = why),
    close,
    cut: () => {
      close()
      for (const call of state.running.values()) {
        end(state, call, call.abort === undefined ? notMine : lost)
        call.abort?.()
      }
    },
    idle: state.isIdle.await
  }
}

/** The calls that waited are asked anew through a queue, so that thousands of them take turns with the rest of the process. */
const admitWaiting = (state: State): void => {
  if (state.waiting.size === 0) return
  const queue = makeCallQueue((attempt, onReply) => ask(state, attempt, onReply))
  for (const call of state.waiting) {
    call.alarm?.clear()
    call.forwarded = queue.send(call.attempt, (reply) => call.onReply?.(reply))
  }
  state.waiting.clear()
}

const ask = (state: State, attempt: Attempt, onReply: (reply: Reply) => void): Withdraw => {
  if (state.isClosed) return refuse(onReply, notMine)
  if (state.waiting.size + state.running.size >= callsMax) return refuse(onReply, overloaded)
  const call: Call = { attempt, onReply, slot: 0, alarm: undefined, abort: undefined, forwarded: undefined }
  if (state.offer === undefined) wait(state, call)
  else begin(state, call, state.offer)
  return () => call.forwarded?.() ?? withdraw(state, call)
}

const wait = (state: State, call: Call): void => {
  if (state.refusal !== undefined) return end(state, call, state.refusal)
  state.waiting.add(call)
  call.alarm = makeAlarm(state.clock, () =>
    end(state, call, { ...starting, detail: state.whyWaiting?.() ?? starting.detail })
  )
  call.alarm.setIn(call.attempt.waitMillis)
}

const begin = (state: State, call: Call, { handler, schema }: Offer): void => {
  call.slot = state.running.add(call)
  state.isIdle.closeUnsafe()
  const meter = state.meter()
  const account = meter && { millis: 0 }
  const finish = (reply: Reply): void => {
    if (account !== undefined) meter?.(call.attempt.key, computeMillis(account))
    end(state, call, reply)
  }
  const handle = (checked: Checked): void => {
    if (checked._tag !== "Valid") return finish(checked)
    if (call.onReply === undefined || !state.isMine()) return end(state, call, notMine)
    run(call, handler, { question: checked.question, account, finish })
  }
  const previous = switchAccount(account)
  const checked = checkQuestion(call.attempt.question, schema)
  if (checked instanceof Promise) void checked.then(handle)
  else handle(checked)
  switchAccount(previous)
}

const run = (
  call: Call,
  handler: Handler,
  {
    account,
    finish,
    question
  }: { question: unknown; account: Account | undefined; finish: (reply: Reply) => void }
): void => {
  const { from, key } = call.attempt
  // The handler may cause its own call to be cut or withdrawn before it returns.
  call.abort = abortLater
  call.abort = handler(
    { key, question, from },
    {
      account,
      answer: (value) => finish(answered(value)),
      fail: (thrown) => finish({ _tag: "Threw", value: encodeThrown(thrown) })
    }
  )
}

const abortLater = (): void => undefined

const answered = (value: unknown): Reply => {
  try {
    return { _tag: "Answered", value: encodeValue(value) }
  } catch (thrown) {
    const detail = `the handler ran, but its answer cannot be sent: ${describeThrown(thrown)}`
    return { _tag: "Unknown", code: "invalidAnswer", detail }
  }
}

const withdraw = (state: State, call: Call): boolean => {
  call.onReply = undefined
  const { abort } = call
  if (abort === undefined) {
    end(state, call, notMine)
    return true
  }
  if (state.running.get(call.slot) === call) {
    // A handler that ignores its signal for ever must not use up `callsMax`, or hold up every later hand-over.
    call.alarm = makeAlarm(state.clock, () => end(state, call, lost))
    call.alarm.setIn(state.abandonedMillis)
    abort()
  }
  return false
}

const end = (state: State, call: Call, reply: Reply): void => {
  const { onReply } = call
  call.onReply = undefined
  call.alarm?.clear()
  if (!state.running.delete(call.slot, call)) state.waiting.delete(call)
  onReply?.(reply)
  if (state.running.size === 0) state.isIdle.openUnsafe()
}
