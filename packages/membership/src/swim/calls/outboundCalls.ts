/**
 * This node's calls. A bounded number wait for answers; each accepts an answer only from the member that it called, and
 * only until its timeout.
 */
import { isUtf8 } from "node:buffer"

import { Duration, Effect } from "effect"

import { CallFailed, type PeerCalls, type Question } from "../../calls/PeerCalls.ts"
import { isPayloadName } from "../../heartbeat/HeartbeatMessage.ts"
import { decodePayload, encodePayload } from "../../heartbeat/messageCodec.ts"
import type { NodeId } from "../../Membership.ts"
import { targetOf } from "../core/probing/probe.ts"
import type { SwimState } from "../core/swimState.ts"
import type { MemberRecord } from "../core/table/memberRecord.ts"
import { memberView } from "../core/table/view.ts"
import type { CallRefused, Reply } from "../core/wire/callCodec.ts"
import { wireLimits } from "../core/wire/limits.ts"
import type { StreamNet } from "../streamNet.ts"
import type { CallPost } from "./callPost.ts"

/** Maximum number of this node's calls that wait at a time. */
export const waitingMax = 1024

/** Bytes of a reply that are read unless the question says otherwise. */
const replyBytesDefault = 65_536

/** Why a call got no response; a `kind` of `CallFailed`. */
export type CallFailure =
  | "no_address"
  | "left"
  | "busy"
  | "timeout"
  | "refused"
  | "bad_message"
  | "too_large"
  | "unreadable"

interface Failure {
  readonly kind: CallFailure
  readonly reason?: CallRefused["reason"]
  readonly detail: string
}

interface Waiting {
  readonly peer: NodeId
  readonly replyBytesMax: number
  readonly settle: (answer: Effect.Effect<Uint8Array, Failure>) => void
}

export interface OutboundCallsParts {
  readonly state: SwimState
  readonly random: () => number
  readonly post: CallPost
  readonly alarm: StreamNet["alarm"]
  readonly countFailed: (kind: CallFailure) => void
}

/** The calling side of a node. */
export interface OutboundCalls extends Pick<PeerCalls["Service"], "addressOf" | "call"> {
  /** Takes an answer from a member. Returns false when no call waits for it. */
  readonly hear: (from: NodeId, answer: Reply | CallRefused) => boolean
  /** Maximum size of a reply that this member may send now, in bytes; 0 when none is expected. */
  readonly expectedBytes: (from: NodeId) => number
}

export const makeOutboundCalls = ({ alarm, countFailed, post, random, state }: OutboundCallsParts): OutboundCalls => {
  const waiting = new Map<number, Waiting>()

  const send = (record: MemberRecord, { budgetMillis, name, payload, replyBytesMax }: Prepared) =>
    Effect.callback<Uint8Array, Failure>((resume) => {
      if (waiting.size >= waitingMax) {
        return resume(failure("busy", `${waitingMax} calls of this node are already waiting for a response`))
      }
      const id = Math.floor(random() * 2 ** 53)
      const forget = (): void => {
        waiting.delete(id)
        deadline.clear()
      }
      const settle: Waiting["settle"] = (answer) => {
        forget()
        resume(answer)
      }
      const deadline = alarm(() => settle(timedOut(budgetMillis)))
      deadline.setIn(budgetMillis)
      waiting.set(id, { peer: record.id, replyBytesMax, settle })
      const target = targetOf(record)
      post(record, { _tag: "Call", id, target, name, budgetMillis, replyBytesMax, payload }, budgetMillis)
      return Effect.sync(forget)
    })

  const exchange = Effect.fnUntraced(function* (peer: NodeId, question: Question) {
    if (isGone(state)) return yield* failure("left", `this node is ${state.phase}`)
    const record = reachable(state, peer)
    if (record === undefined) return yield* failure("no_address", whyUnreachable(state, peer))
    return yield* parseAnswer(yield* send(record, yield* prepare(question)))
  })

  return {
    addressOf: (peer) => Effect.sync(() => reachable(state, peer)?.address),
    call: Effect.fn("PeerCalls.call", { captureStackTrace: false })((peer, question) =>
      exchange(peer, question).pipe(
        Effect.tapError(({ kind }) => Effect.sync(() => countFailed(kind))),
        Effect.mapError((failure) => new CallFailed({ peer, name: question.name, ...failure }))
      )
    ),
    hear: (from, answer) => {
      const asked = waiting.get(answer.id)
      if (asked?.peer !== from) return false
      asked.settle(readAnswer(answer, asked.replyBytesMax))
      return true
    },
    expectedBytes: (from) =>
      [...waiting.values()].reduce(
        (most, { peer, replyBytesMax }) => (peer === from ? Math.max(most, replyBytesMax) : most),
        0
      )
  }
}

interface Prepared {
  readonly name: string
  readonly payload: Uint8Array
  readonly budgetMillis: number
  readonly replyBytesMax: number
}

const failure = (kind: CallFailure, detail: string): Effect.Effect<never, Failure> => Effect.fail({ kind, detail })

const timedOut = (millis: number) => failure("timeout", `no answer within ${Duration.format(Duration.millis(millis))}`)

const parseAnswer = (bytes: Uint8Array) =>
  isUtf8(bytes)
    ? decodePayload(Buffer.from(bytes).toString()).pipe(Effect.catch((detail) => failure("unreadable", detail)))
    : failure("unreadable", "the response is not UTF-8")

const prepare = Effect.fnUntraced(function* ({
  name,
  payload,
  replyBytesMax = replyBytesDefault,
  timeout
}: Question): Effect.fn.Return<Prepared, Failure> {
  if (!isPayloadName(name)) return yield* failure("bad_message", "the name of a call is a PayloadName")
  const text = yield* encodePayload(payload).pipe(
    Effect.catch(({ message }) => failure("bad_message", `the payload is not JSON: ${message}`))
  )
  const bytes = Buffer.from(text)
  const most = wireLimits.callBytesMax
  if (bytes.length > most) {
    return yield* failure("too_large", `the payload has ${bytes.length} bytes; at most ${most} are carried`)
  }
  return {
    name,
    payload: bytes,
    budgetMillis: Math.min(Duration.toMillis(timeout), 2 ** 32 - 1),
    replyBytesMax: Math.min(replyBytesMax, wireLimits.replyBytesMax)
  }
})

const readAnswer = (answer: Reply | CallRefused, replyBytesMax: number): Effect.Effect<Uint8Array, Failure> => {
  if (answer._tag === "CallRefused") {
    const { detail, reason } = answer
    return Effect.fail({ kind: reason === "too_large" ? "too_large" : "refused", reason, detail })
  }
  const { length } = answer.payload
  return length <= replyBytesMax
    ? Effect.succeed(answer.payload)
    : failure("too_large", `the response has ${length} bytes; at most ${replyBytesMax} are read`)
}

/** Whether this node has left the cluster, is leaving, or was superseded. */
export const isGone = ({ phase }: SwimState): boolean =>
  phase === "leaving" || phase === "left" || phase === "superseded"

/** The newest record of another member, unless it has left. A dead member counts, since it may be alive after all. */
const reachable = (state: SwimState, peer: NodeId): MemberRecord | undefined => {
  const view = peer === state.self.id ? undefined : memberView(state, peer)
  return view?.standing === "left" ? undefined : view?.record
}

const whyUnreachable = (state: SwimState, peer: NodeId): string => {
  if (peer === state.self.id) return "a node cannot call itself"
  return memberView(state, peer)?.standing === "left" ? "it has left the cluster" : "this node knows no address for it"
}
