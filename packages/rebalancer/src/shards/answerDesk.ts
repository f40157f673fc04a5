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
import { describeThrown, encodeThrown, encodeValue } from "../calls/values.ts"

/** A handler, and the schema that its questions must pass. */
export interface Offer {
  readonly handler: Handler
  readonly schema?: StandardSchemaV1 | undefined
}

/** The calls to one shard. */
export class AnswerDesk extends Context.Service<
  AnswerDesk,
  {
    readonly ask: Send
    /** Answers with this handler until the scope closes. */
    readonly offer: (offer: Offer) => Effect.Effect<void, never, Scope.Scope>
    /** While there is no handler, calls get this reply at once. With undefined they wait for one. */
    readonly refuseWith: (reply: NoAnswer | undefined) => void
    /** Takes no further call. */
    readonly close: () => void
    /** Takes no further call, aborts the handlers that run, and tells their callers that the outcome is unknown. */
    readonly cut: () => void
    /** Returns when no handler runs. */
    readonly idle: Effect.Effect<void>
  }
>()("@coterie/rebalancer/shards/answerDesk") {}

/** What a desk stands on. */
export interface DeskGround {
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

/** An attempt at the desk. */
interface Visit {
  readonly attempt: Attempt
  /** Undefined after the reply, and after the caller gave up. */
  onReply: ((reply: Reply) => void) | undefined
  /** Ends the wait for a handler, or for the end of an abandoned one. */
  alarm: Alarm | undefined
  /** Set once the handler has started. */
  abort: (() => void) | undefined
  /** Set when it has waited and is being asked anew. */
  forwarded: Withdraw | undefined
}

interface Desk extends DeskGround {
  /** Calls that wait for a handler, in order. */
  readonly waiting: Set<Visit>
  /** Calls that are being checked or handled. */
  readonly running: Set<Visit>
  readonly isIdle: Latch.Latch
  offer: Offer | undefined
  refusal: NoAnswer | undefined
  isClosed: boolean
}

/** A desk without a handler. */
export const makeAnswerDesk = (ground: DeskGround): AnswerDesk["Service"] => {
  const desk: Desk = {
    ...ground,
    waiting: new Set(),
    running: new Set(),
    isIdle: Latch.makeUnsafe(true),
    offer: undefined,
    refusal: undefined,
    isClosed: false
  }
  const replyToWaiting = (reply: NoAnswer): void => {
    for (const visit of desk.waiting) end(desk, visit, reply)
  }
  const close = (): void => {
    desk.isClosed = true
    replyToWaiting(notMine)
  }
  return {
    ask: (attempt, onReply) => ask(desk, attempt, onReply),
    offer: (offer) =>
      Effect.acquireRelease(
        Effect.sync(() => {
          desk.offer = offer
          admitWaiting(desk)
        }),
        () =>
          Effect.sync(() => {
            if (desk.offer === offer) desk.offer = undefined
          })
      ),
    refuseWith: (reply) => {
      desk.refusal = reply
      if (reply !== undefined) replyToWaiting(reply)
    },
    close,
    cut: () => {
      close()
      for (const visit of desk.running) {
        end(desk, visit, visit.abort === undefined ? notMine : lost)
        visit.abort?.()
      }
    },
    idle: desk.isIdle.await
  }
}

/** The calls that waited are asked anew through a queue, so that thousands of them take turns with the rest of the process. */
const admitWaiting = (desk: Desk): void => {
  if (desk.waiting.size === 0) return
  const queue = makeCallQueue((attempt, onReply) => ask(desk, attempt, onReply))
  for (const visit of desk.waiting) {
    visit.alarm?.clear()
    visit.forwarded = queue.send(visit.attempt, (reply) => visit.onReply?.(reply))
  }
  desk.waiting.clear()
}

const ask = (desk: Desk, attempt: Attempt, onReply: (reply: Reply) => void): Withdraw => {
  if (desk.isClosed) return refuse(onReply, notMine)
  if (desk.waiting.size + desk.running.size >= callsMax) return refuse(onReply, overloaded)
  const visit: Visit = { attempt, onReply, alarm: undefined, abort: undefined, forwarded: undefined }
  if (desk.offer === undefined) wait(desk, visit)
  else begin(desk, visit, desk.offer)
  return () => visit.forwarded?.() ?? withdraw(desk, visit)
}

const wait = (desk: Desk, visit: Visit): void => {
  if (desk.refusal !== undefined) return end(desk, visit, desk.refusal)
  desk.waiting.add(visit)
  visit.alarm = makeAlarm(desk.clock, () => end(desk, visit, starting))
  visit.alarm.setIn(visit.attempt.waitMillis)
}

const begin = (desk: Desk, visit: Visit, { handler, schema }: Offer): void => {
  desk.running.add(visit)
  desk.isIdle.closeUnsafe()
  const meter = desk.meter()
  const account = meter && { millis: 0 }
  const finish = (reply: Reply): void => {
    if (account !== undefined) meter?.(visit.attempt.key, computeMillis(account))
    end(desk, visit, reply)
  }
  const handle = (checked: Checked): void => {
    if (checked._tag !== "Valid") return finish(checked)
    if (visit.onReply === undefined || !desk.isMine()) return end(desk, visit, notMine)
    run(visit, handler, { question: checked.question, account, finish })
  }
  const previous = switchAccount(account)
  const checked = checkQuestion(visit.attempt.question, schema)
  if (checked instanceof Promise) void checked.then(handle)
  else handle(checked)
  switchAccount(previous)
}

const run = (
  visit: Visit,
  handler: Handler,
  {
    account,
    finish,
    question
  }: { question: unknown; account: Account | undefined; finish: (reply: Reply) => void }
): void => {
  const { from, key } = visit.attempt
  // The handler may cause its own call to be cut or withdrawn before it returns.
  visit.abort = abortLater
  visit.abort = handler(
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

const withdraw = (desk: Desk, visit: Visit): boolean => {
  visit.onReply = undefined
  const { abort } = visit
  if (abort === undefined) {
    end(desk, visit, notMine)
    return true
  }
  if (desk.running.has(visit)) {
    // A handler that ignores its signal for ever must not fill the desk, or hold up every later hand-over.
    visit.alarm = makeAlarm(desk.clock, () => end(desk, visit, lost))
    visit.alarm.setIn(desk.abandonedMillis)
    abort()
  }
  return false
}

const end = (desk: Desk, visit: Visit, reply: Reply): void => {
  const { onReply } = visit
  visit.onReply = undefined
  visit.alarm?.clear()
  if (!desk.running.delete(visit)) desk.waiting.delete(visit)
  onReply?.(reply)
  if (desk.running.size === 0) desk.isIdle.openUnsafe()
}
