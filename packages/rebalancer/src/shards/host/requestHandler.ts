/**
 * Where one shard's calls, streams and connections are handled while this process owns it. Each attempt gets one reply,
 * and runs the handler at most once.
 */
import { type Alarm, makeAlarm } from "@coterie/membership/internal/alarm"
import { Cause, type Clock, Context, Effect, Latch, type Scope } from "effect"
import type { StandardSchemaV1 } from "effect/StandardSchema"

import {
  type Attempt,
  type NoAnswer,
  notMine,
  ownerLost,
  refuse,
  type Reply,
  type Send,
  type Withdraw
} from "../calls/Attempt.ts"
import type { CallOrigin } from "../calls/CallOrigin.ts"
import { makeCallQueue } from "../calls/callQueue.ts"
import type { ChannelKind } from "../calls/Channel.ts"
import { type Checked, checkQuestion } from "../calls/checkQuestion.ts"
import { computeMillis, switchAccount } from "../calls/computeTime.ts"
import {
  type Abort,
  DeclaredError,
  type Handler,
  type HandlerRun,
  type LeavingReason,
  UnsendableAnswer,
  unsendableAnswer
} from "../calls/handlers.ts"
import { KeyQueues } from "../calls/oneAtATime.ts"
import { Slab } from "../calls/Slab.ts"
import { decodeThrown, encodeThrown, encodeValue } from "../calls/values.ts"
import { type HandlerTotal, type RunningHandler, RunningHandlers, type StopGroup } from "./runningHandlers.ts"

type Kind = "call" | ChannelKind

/** A handler, and the schema that its questions must pass. */
export interface Offer {
  readonly kind: Kind
  readonly handler: Handler
  readonly schema?: StandardSchemaV1 | undefined
  readonly oneAtATime?: boolean | undefined
}

/** The calls to one shard. */
export class RequestHandler extends Context.Service<
  RequestHandler,
  {
    readonly ask: Send
    /** Answers with this handler until the scope closes. */
    readonly offer: (offer: Offer) => Effect.Effect<void, never, Scope.Scope>
    /** Answers with this handler until the returned function is called. */
    readonly add: (offer: Offer) => () => void
    /** While there is no handler, calls get this reply at once. With undefined they wait for one. */
    readonly refuseWith: (reply: NoAnswer | undefined) => void
    /**
     * Says why there is no handler yet, for the calls that wait for one in vain. With undefined, the work has not
     * offered one.
     */
    readonly explainWait: (why: (() => string) | undefined) => void
    /** How many of each kind wait or run. */
    readonly open: Readonly<Record<Kind, number>>
    /** Returns after `close`. */
    readonly leaving: Effect.Effect<void>
    /** What the calls of the shard's `run` come from. */
    readonly origin: CallOrigin
    /** Counts a stream as running until the scope closes, but only briefly after its signal has fired. */
    readonly hold: (signal: AbortSignal) => Effect.Effect<unknown, never, Scope.Scope>
    /** Calls the listener at `close`, or now if that is over. It replaces the listener before. */
    readonly onClose: (listener: () => void) => void
    /**
     * Tells the handlers that run, and takes only the calls that they may depend on. With a group, those are the
     * handlers of all its shards.
     */
    readonly close: (group?: StopGroup) => void
    /** When `close` was first called. */
    readonly closedAtMillis: () => number | undefined
    /** Starts no further handler. */
    readonly seal: () => void
    /** Takes no further call, aborts the handlers that run, and tells their callers that the outcome is unknown. */
    readonly cut: () => void
    /** Stops counting the handlers that `cut` has aborted. */
    readonly abandon: () => void
    /** Open while no handler runs. One that has been aborted runs until it has cleaned up. */
    readonly idle: Latch.Latch
  }
>()("@coterie/rebalancer/shards/requestHandler") {}

export interface RequestHandlerOptions {
  readonly clock: Clock.Clock
  readonly total: HandlerTotal
  /** Asked at the moment when a handler is to start. */
  readonly isMine: () => boolean
  /**
   * How long a handler may go on when the shard leaves, and how long it still counts as running after its caller gave
   * up, in ms.
   */
  readonly handOverMillis: number
  /** Called at most once for each call, stream and forwarded request. */
  readonly onHandled: (key: string, failure: Cause.Cause<unknown> | undefined) => void
  /**
   * Called with true when the work has offered no handler for `stuckMillis` since a call came, and with false when it
   * then does.
   */
  readonly onStuck?: (isStuck: boolean) => void
  /** Who wants to know the compute time of a call that starts now, if anybody. */
  readonly meter: () => ((key: string, computeMillis: number) => void) | undefined
}

/** Work that answers no calls may run for ever, so only a call that waits shows that a handler is overdue. */
export const stuckMillis = 10_000

/** Maximum number of each kind that run or wait at one shard. */
const openMax = 20_000

const overloaded = (kind: Kind): NoAnswer => ({
  _tag: "NotRun",
  code: "overloaded",
  detail: `the shard has ${openMax} ${kind}s open`
})

const offeredBy = { call: "answer", stream: "stream", connection: "serve" }

const starting = (state: State, { kind }: Call): NoAnswer => ({
  _tag: "Retry",
  code: "starting",
  detail: state.whyWaiting?.() ?? `the shard's work did not call ${offeredBy[kind]}()`
})

/** An attempt that waits or runs. */
interface Call {
  readonly attempt: Attempt
  readonly kind: Kind
  /** Its place in `running`. */
  slot: number
  /** Set while it is in `running`. */
  handler: RunningHandler | undefined
  /** Undefined after the reply, and after the caller gave up. */
  onReply: ((reply: Reply) => void) | undefined
  /** Ends the wait for a handler, or for the end of an abandoned one. */
  alarm: Alarm | undefined
  /** Set once the handler has started. */
  abort: Abort | undefined
  onLeaving: ((reason: LeavingReason) => void) | undefined
  isCounted: boolean
  /** Set when it has waited and is being asked again. */
  forwarded: Withdraw | undefined
}

interface State extends RequestHandlerOptions {
  /** Calls that wait for a handler, in order. */
  readonly waiting: Set<Call>
  /** Calls that are being checked or handled. */
  readonly running: Slab<Call>
  readonly handlers: RunningHandlers
  readonly isClosed: Latch.Latch
  group: StopGroup | undefined
  isSealed: boolean
  readonly open: Record<Kind, number>
  readonly offers: Partial<Record<Kind, Offer>>
  keyQueues?: KeyQueues
  onClose: (() => void) | undefined
  refusal: NoAnswer | undefined
  whyWaiting: (() => string) | undefined
  /** Set from the first call that finds no handler of any kind until one is offered. */
  stuckAlarm?: Alarm | undefined
}

/** Starts without a handler; `offer` adds one. */
export const makeRequestHandler = (options: RequestHandlerOptions): RequestHandler["Service"] => {
  const state: State = {
    ...options,
    waiting: new Set(),
    running: new Slab(),
    handlers: new RunningHandlers(options.clock, options.total),
    isClosed: Latch.makeUnsafe(),
    group: undefined,
    isSealed: false,
    open: { call: 0, stream: 0, connection: 0 },
    offers: {},
    onClose: undefined,
    refusal: undefined,
    whyWaiting: undefined
  }
  const { handlers } = state
  return {
    ask: (attempt, onReply) => ask(state, attempt, onReply),
    offer: (offer) =>
      Effect.asVoid(
        Effect.acquireRelease(
          Effect.sync(() => addOffer(state, offer)),
          (added) => Effect.sync(() => removeOffer(state, added))
        )
      ),
    add: (offer) => {
      const added = addOffer(state, offer)
      return () => removeOffer(state, added)
    },
    onClose: (listener) => (state.isClosed.isOpen() ? listener() : void (state.onClose = listener)),
    refuseWith: (reply) => {
      state.refusal = reply
      if (reply !== undefined) for (const call of state.waiting) end(state, call, reply)
    },
    open: state.open,
    leaving: state.isClosed.await,
    origin: handlers,
    hold: (signal) =>
      Effect.acquireRelease(
        Effect.sync(() => hold(state, signal)),
        Effect.sync
      ),
    explainWait: (why) => (state.whyWaiting = why),
    close: (group) => close(state, group),
    closedAtMillis: () => handlers.closedAtMillis,
    seal: () => seal(state),
    cut: () => cut(state),
    abandon: () => {
      for (const call of state.running.values()) end(state, call, ownerLost)
    },
    idle: handlers.isIdle
  }
}

/** The finalizer of a stream over an async generator waits for the generator's next item, which may never come. */
const streamCleanUpMillis = 1000

const hold = ({ clock, handlers }: State, signal: AbortSignal): (() => void) => {
  const handler = handlers.begin(undefined)
  const release = (): void => {
    alarm.clear()
    handlers.end(handler)
  }
  const alarm = makeAlarm(clock, release)
  const limit = () => handler.hasEnded || alarm.setIn(streamCleanUpMillis)
  if (signal.aborted) limit()
  else signal.addEventListener("abort", limit)
  return release
}

const close = (state: State, group?: StopGroup): void => {
  state.group = group
  if (state.isClosed.isOpen()) return
  state.handlers.close(state.running.values().flatMap(({ handler }) => handler ?? []))
  state.isClosed.openUnsafe()
  state.onClose?.()
  state.stuckAlarm?.clear()
  for (const call of state.waiting) end(state, call, notMine)
  for (const call of state.running.values())
    // In the last process, a handler's call keeps its place in the queue of its key, because it would not be retried.
    if (group === undefined || call.attempt.label === undefined) call.onLeaving?.("shardLeaves")
}

const seal = (state: State): void => {
  close(state)
  state.isSealed = true
  // Those that wait in the queue of their key go to the next owner.
  for (const call of state.running.values()) if (call.kind === "call") call.onLeaving?.("shardLeaves")
}

const cut = (state: State): void => {
  seal(state)
  for (const call of state.running.values()) {
    const { abort, onReply } = call
    if (abort === undefined || call.kind !== "call") end(state, call, abort === undefined ? notMine : ownerLost)
    else {
      // It counts as running until its handler has ended.
      call.onReply = undefined
      onReply?.(ownerLost)
    }
    abort?.("cut")
  }
}

const addOffer = (state: State, given: Offer): Offer => {
  const offer =
    given.oneAtATime === true
      ? { ...given, handler: (state.keyQueues ??= new KeyQueues({ open: state.open })).oneAtATime(given.handler) }
      : given
  state.offers[offer.kind] = offer
  if (state.stuckAlarm !== undefined) state.onStuck?.(false)
  state.stuckAlarm?.clear()
  state.stuckAlarm = undefined
  admitWaiting(state, offer.kind)
  return offer
}

const removeOffer = (state: State, offer: Offer): void => {
  if (state.offers[offer.kind] !== offer) return
  delete state.offers[offer.kind]
  if (state.isClosed.isOpen()) return
  for (const call of state.running.values()) if (call.kind === offer.kind) call.onLeaving?.("workFailed")
}

/**
 * The calls that waited are asked again through a queue, so that thousands of them take turns with the rest of the
 * process.
 */
const admitWaiting = (state: State, kind: Kind): void => {
  if (state.waiting.size === 0) return
  const queue = makeCallQueue((attempt, onReply) => ask(state, attempt, onReply))
  for (const call of state.waiting) {
    if (call.kind !== kind) continue
    call.alarm?.clear()
    call.forwarded = queue.send(call.attempt, (reply) => call.onReply?.(reply))
    state.waiting.delete(call)
    state.open[kind]--
  }
}

/** `core/reasonToTake.ts` explains which calls a leaving shard takes. The lease is still checked before each handler. */
const takes = ({ group, handlers, isClosed, isSealed, offers }: State, { channel, label }: Attempt): boolean => {
  if (!isClosed.isOpen()) return true
  if (isSealed || label === undefined || channel !== undefined || offers.call === undefined) return false
  return handlers.mayDependOn(label, group)
}

const ask = (state: State, attempt: Attempt, onReply: (reply: Reply) => void): Withdraw => {
  const kind = attempt.channel?.kind ?? "call"
  const offer = state.offers[kind]
  if (!takes(state, attempt)) return refuse(onReply, notMine)
  if (state.open[kind] >= openMax) return refuse(onReply, overloaded(kind))
  if (offer === undefined && state.refusal !== undefined) return refuse(onReply, state.refusal)
  const call: Call = {
    attempt,
    kind,
    onReply,
    slot: 0,
    handler: undefined,
    alarm: undefined,
    abort: undefined,
    onLeaving: undefined,
    isCounted: false,
    forwarded: undefined
  }
  state.open[kind]++
  if (offer === undefined) wait(state, call)
  else begin(state, call, offer)
  return () => call.forwarded?.() ?? withdraw(state, call)
}

const wait = (state: State, call: Call): void => {
  state.waiting.add(call)
  call.alarm = makeAlarm(state.clock, () => end(state, call, starting(state, call)))
  call.alarm.setIn(call.attempt.waitMillis)
  // A shard that is loading its state says so itself.
  if (state.stuckAlarm !== undefined || state.whyWaiting !== undefined || Object.keys(state.offers).length > 0) return
  state.stuckAlarm = makeAlarm(state.clock, () => state.onStuck?.(true))
  state.stuckAlarm.setIn(stuckMillis)
}

const begin = (state: State, call: Call, { handler, schema }: Offer): void => {
  call.slot = state.running.add(call)
  const origin = (call.handler = state.handlers.begin(call.attempt.label))
  // Streams and connections count by their number.
  const meter = call.kind === "call" ? state.meter() : undefined
  const account = meter && { millis: 0 }
  const finish = (reply: Reply): void => {
    if (account !== undefined) meter?.(call.attempt.key, computeMillis(account))
    countAtEnd(state, call, reply)
    end(state, call, reply)
  }
  const handle = (checked: Checked): void => {
    if (checked._tag !== "Valid") return finish(checked)
    // The shard may have begun to leave while the request was checked.
    const isWanted = !state.isClosed.isOpen() || (call.attempt.label !== undefined && !state.isSealed)
    const isTaken = isWanted && call.onReply !== undefined && state.isMine()
    if (isTaken) run(state, call, handler, { question: checked.question, account, origin, finish })
    else end(state, call, notMine)
  }
  const previous = switchAccount(account)
  const checked = checkQuestion(call.attempt.question, schema)
  if (checked instanceof Promise) void checked.then(handle)
  else handle(checked)
  switchAccount(previous)
}

const countAtEnd = (state: State, call: Call, reply: Reply): void => {
  // A connection counts itself, by the status of its response.
  if (call.kind === "connection") return
  // A handler whose caller has given up usually throws because of its signal.
  if (call.kind === "call" && call.onReply === undefined) return
  if ("value" in reply) count(state, call, reply._tag === "Threw" ? Cause.fail(decodeThrown(reply.value)) : undefined)
  else if (reply.code === "invalidAnswer") count(state, call, Cause.fail(reply.detail))
  // Most streams end this way: their reader goes, or their shard leaves.
  else if (call.kind === "stream" && reply.code === "ownerLost") count(state, call)
}

const count = (state: State, call: Call, failure?: Cause.Cause<unknown>): void => {
  if (!call.isCounted) state.onHandled(call.attempt.key, failure)
  call.isCounted = true
}

const run = (
  state: State,
  call: Call,
  handler: Handler,
  {
    account,
    finish,
    origin,
    question
  }: Pick<HandlerRun, "account" | "origin"> & { question: unknown; finish: (reply: Reply) => void }
): void => {
  const { clock, handOverMillis, isMine } = state
  const { attempt } = call
  const { from, key } = attempt
  // The handler may cause its own call to be cut or withdrawn before it returns.
  call.abort = abortLater
  call.abort = handler(
    { key, question, from },
    {
      attempt,
      clock,
      isMine,
      handOverMillis,
      account,
      origin,
      held: undefined,
      end: finish,
      count: (failure) => count(state, call, failure),
      onLeaving: (listener) => (call.onLeaving = listener),
      answer: (value) => finish(answered(value)),
      fail: (thrown) => {
        if (!(thrown instanceof DeclaredError)) return finish(threw(thrown))
        count(state, call)
        finish(threw(thrown.error))
      }
    }
  )
}

const abortLater = (): void => undefined

const answered = (value: unknown): Reply => {
  try {
    return { _tag: "Answered", value: encodeValue(value) }
  } catch (thrown) {
    return unsendableAnswer(thrown)
  }
}

const threw = (thrown: unknown): Reply =>
  thrown instanceof UnsendableAnswer ? unsendableAnswer(thrown.detail) : { _tag: "Threw", value: encodeThrown(thrown) }

const withdraw = (state: State, call: Call): boolean => {
  call.onReply = undefined
  const { abort } = call
  if (abort === undefined) {
    end(state, call, notMine)
    return true
  }
  if (state.running.get(call.slot) === call) {
    // A handler that ignores its signal for ever must not use up `openMax`, or hold up every later handover.
    call.alarm = makeAlarm(state.clock, () => end(state, call, ownerLost))
    call.alarm.setIn(state.handOverMillis)
    abort()
  }
  return false
}

const end = (state: State, call: Call, reply: Reply): void => {
  const { onReply } = call
  call.onReply = undefined
  call.alarm?.clear()
  if (state.running.delete(call.slot, call) || state.waiting.delete(call)) state.open[call.kind]--
  onReply?.(reply)
  const { handler } = call
  call.handler = undefined
  if (handler !== undefined) state.handlers.end(handler)
}
