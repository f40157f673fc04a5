/** Handles calls from other members: checks the caller, limits concurrent handlers, and refuses with a reason. */
import { isUtf8 } from "node:buffer"

import { Effect } from "effect"

import { type CallAnswers, type CallHandler, nobodyAnswers } from "../../calls/callAnswers.ts"
import { decodePayload, encodePayload } from "../../heartbeat/messageCodec.ts"
import { isMe } from "../core/probing/probe.ts"
import type { SwimState } from "../core/swimState.ts"
import { isPresent } from "../core/table/memberKey.ts"
import { memberView } from "../core/table/view.ts"
import type { Call, CallRefusal } from "../core/wire/callCodec.ts"
import type { Sender } from "../core/wire/frameHeader.ts"
import { wireLimits } from "../core/wire/limits.ts"
import type { StreamNet } from "../streamNet.ts"
import type { RunFork } from "../swimDriver.ts"
import type { CallPost, CallReceiver } from "./callPost.ts"
import { isGone } from "./outboundCalls.ts"

/** Maximum number of handlers that run at a time. */
export const answersMax = 512

/** Maximum number of handlers that run for one caller. */
export const answersPerCallerMax = 64

/** Maximum running time of a handler in ms, whatever budget the caller sends. */
const budgetMillisMax = 60_000

/** A call as it came in; `address` is where a packet came from. */
export interface HeardCall {
  readonly from: Sender
  readonly address: string | undefined
  readonly call: Call
}

export interface InboundCallsParts {
  readonly state: SwimState
  readonly answers: CallAnswers
  readonly post: CallPost
  readonly run: RunFork
  readonly alarm: StreamNet["alarm"]
  readonly countRefused: (reason: CallRefusal | "expired", detail: string) => void
}

interface Refusal {
  readonly reason: CallRefusal
  readonly detail: string
}

export const makeInboundCalls = (parts: InboundCallsParts): ((heard: HeardCall) => void) => {
  const { alarm, answers, countRefused, post, run, state } = parts
  const working = new Map<string, number>()
  let all = 0

  const work = (caller: string, by: 1 | -1): void => {
    const count = (working.get(caller) ?? 0) + by
    all += by
    if (count === 0) working.delete(caller)
    else working.set(caller, count)
  }

  const refuse = (to: CallReceiver | undefined, call: Call, { detail, reason }: Refusal): void => {
    countRefused(reason, `${call.name}: ${detail}`)
    const short = detail.slice(0, wireLimits.callDetailCharactersMax)
    if (to === undefined) return
    post(to, { _tag: "CallRefused", id: call.id, reason, detail: short }, call.budgetMillis)
  }

  const isBusy = (caller: string): boolean => all >= answersMax || (working.get(caller) ?? 0) >= answersPerCallerMax

  return ({ address, call, from }) => {
    const caller = callerOf(state, from)
    const to = caller ?? (address === undefined ? undefined : { id: from.id, address })
    const no = (reason: CallRefusal, detail: string) => refuse(to, call, { reason, detail })
    if (isGone(state)) return no("left", `${state.self.id} has left the cluster`)
    if (!isMe(state, call.target)) return no("not_me", `this is a process of ${state.self.id}, and another one`)
    if (caller === undefined) {
      return no("unknown_caller", `${from.id} is not a live member in the view of ${state.self.id}`)
    }
    const handler = answers.find(call.name)
    if (handler === undefined) return no("no_answer", nobodyAnswers(call.name))
    if (isBusy(from.id)) {
      return no("busy", `${all} requests are in progress, ${working.get(from.id) ?? 0} of them for ${from.id}`)
    }
    work(from.id, 1)
    const answering = run(
      Effect.match(answerOf(handler, from.id, call), {
        onFailure: (refusal) => refuse(caller, call, refusal),
        onSuccess: (payload) => post(caller, { _tag: "Reply", id: call.id, payload }, call.budgetMillis)
      })
    )
    const deadline = alarm(() => {
      countRefused("expired", `${call.name}: the caller is no longer waiting`)
      answering.interruptUnsafe()
    })
    deadline.setIn(Math.min(call.budgetMillis, budgetMillisMax))
    answering.addObserver(() => {
      deadline.clear()
      work(from.id, -1)
    })
  }
}

/** The caller as a member, if it is one: the process that this node knows, alive or suspect. */
const callerOf = (state: SwimState, { id, instance }: Sender): CallReceiver | undefined => {
  const view = memberView(state, id)
  const isOther = id !== state.self.id && view?.record?.instance === instance
  return isOther && isPresent(view.standing) ? view.record : undefined
}

const refusing = (reason: CallRefusal, detail: string): Effect.Effect<never, Refusal> => Effect.fail({ reason, detail })

const answerOf = Effect.fnUntraced(function* (handler: CallHandler, from: string, call: Call) {
  if (!isUtf8(call.payload)) return yield* refusing("malformed", "the payload is not UTF-8")
  const question = yield* decodePayload(Buffer.from(call.payload).toString()).pipe(
    Effect.catch((detail) => refusing("malformed", detail))
  )
  const text = yield* Effect.flatMap(handler(from, question), encodePayload).pipe(
    Effect.catch(({ message }) => refusing("internal", `the response is not JSON: ${message}`)),
    Effect.catchDefect((defect) =>
      Effect.andThen(
        Effect.logWarning("the handler of a call crashed", { call: call.name, from, defect }),
        refusing("internal", "the handler crashed")
      )
    )
  )
  const bytes = Buffer.from(text)
  const most = Math.min(call.replyBytesMax, wireLimits.replyBytesMax)
  if (bytes.length <= most) return bytes
  return yield* refusing("too_large", `the response has ${bytes.length} bytes; at most ${most} are read`)
})
