/**
 * Calls as messages of `PeerCalls`, for transports without streams.
 *
 * SWIM works on 64 messages of one sender at a time, renewals of leases included. So only half as many calls are in
 * progress between two processes.
 */
import { type CallFailed, type NodeId, PeerCall, PeerCalls } from "@coterie/membership"
import { Duration, Effect, FiberSet, RcMap, Schema, Semaphore } from "effect"

import {
  type Attempt,
  type NoAnswer,
  noChannels,
  notMine,
  ownerChanged,
  type Recall,
  refuse,
  type Reply,
  type Send
} from "./Attempt.ts"
import { readRequest, readResponse, writeRequest, writeResponse } from "./callMessages.ts"
import { makeCallQueue } from "./callQueue.ts"
import { handlersOf, makeSharedResource } from "./sharedResource.ts"

const callsPerPeerMax = 32
const questionBytesMax = 65_536

/** `callMessages.ts` reads and writes its JSON. */
const questionCall = PeerCall.make({
  name: "shards.question",
  request: Schema.Json,
  reply: Schema.Json,
  replyBytesMax: 1_048_576,
  isSlow: true
})

/**
 * SWIM cannot withdraw a message, so the owner works on one until its timeout. That ends just after the caller's own,
 * and after a day at most.
 */
const timeoutOf = ({ timeoutMillis = Infinity }: Attempt): Duration.Duration =>
  Duration.min(Duration.millis(Math.ceil(timeoutMillis) + 100), Duration.days(1))

/** Takes calls for these shards until the scope closes, and returns how to reach an owner. */
export const useMessageCalls = Effect.fnUntraced(function* (name: string, deliver: Send) {
  const calls = yield* PeerCalls
  const { kinds, ...sender } = yield* sharedCalls(handlersOf(calls), openCalls(calls))
  yield* Effect.acquireRelease(
    Effect.sync(() => kinds.set(name, deliver)),
    () => Effect.sync(() => kinds.delete(name))
  )
  return sender
})

const sharedCalls = makeSharedResource<Effect.Success<ReturnType<typeof openCalls>>>()

const openCalls = Effect.fnUntraced(function* (calls: PeerCalls["Service"]) {
  const kinds = new Map<string, Send>()
  const { send } = makeCallQueue(
    (attempt, onReply) => kinds.get(attempt.name)?.(attempt, onReply) ?? refuse(onReply, notMine)
  )
  yield* questionCall.serve(calls, (payload, from) => respond(send, from, payload))
  return { kinds, ...(yield* makeSender(calls)) }
})

const respond = (send: Send, from: NodeId, payload: Schema.Json): Effect.Effect<Schema.Json> =>
  Effect.callback((resume) => {
    const attempt = readRequest(from, payload)
    const onReply = (reply: Reply) => resume(Effect.succeed(writeResponse(reply)))
    return attempt === undefined ? onReply(notMine) : Effect.sync(send(attempt, onReply))
  })

const makeSender = Effect.fnUntraced(function* (calls: PeerCalls["Service"]) {
  const turns = yield* RcMap.make<NodeId, Semaphore.Semaphore, never, never>({
    lookup: () => Semaphore.make(callsPerPeerMax)
  })
  const run = yield* FiberSet.makeRuntime()

  const ask = (owner: NodeId, attempt: Attempt, payload: Schema.Json): Effect.Effect<Reply> =>
    Effect.match(questionCall.call(calls, owner, payload, { timeout: timeoutOf(attempt) }), {
      onSuccess: readResponse,
      onFailure: replyOf
    })

  /** The attempts that wait for their turn. */
  const unsent = new Set<{ readonly attempt: Attempt; readonly owner: NodeId; readonly takeBack: () => void }>()

  const sendTo =
    (owner: NodeId): Send =>
    (attempt, onReply) => {
      if (attempt.channel !== undefined) return refuse(onReply, noChannels)
      const payload = writeWithinLimit(attempt)
      if (payload === undefined) return refuse(onReply, tooLarge)
      const withdraw = (): boolean => {
        fiber.interruptUnsafe()
        return unsent.delete(waiting)
      }
      const waiting = { attempt, owner, takeBack: () => void (withdraw() && onReply(ownerChanged)) }
      unsent.add(waiting)
      const asking = Effect.suspend(() => {
        unsent.delete(waiting)
        return Effect.map(ask(owner, attempt, payload), onReply)
      })
      const fiber = run(Effect.scoped(Effect.flatMap(RcMap.get(turns, owner), (turn) => turn.withPermit(asking))))
      return withdraw
    }
  const recall: Recall = (isStale) => {
    for (const { attempt, owner, takeBack } of unsent) if (isStale(attempt, owner)) takeBack()
  }
  return { sendTo, recall }
})

/** A request that fits only without its label and span is sent without them. */
const writeWithinLimit = (attempt: Attempt): Schema.Json | undefined => {
  const payload = writeRequest(attempt)
  if (Buffer.byteLength(JSON.stringify(payload)) <= questionBytesMax) return payload
  const hasContext = attempt.label !== undefined || attempt.span !== undefined
  return hasContext ? writeWithinLimit({ ...attempt, label: undefined, span: undefined }) : undefined
}

const tooLarge: NoAnswer = {
  _tag: "NotRun",
  code: "invalidQuestion",
  detail: "the request exceeds 64 KiB, the limit for a transport without streams"
}

/** Kinds of `CallFailed` after which no handler has run. */
const notTaken: ReadonlySet<string> = new Set(["no_address", "refused", "circuit_open", "left", "busy"])

const replyOf = ({ detail, kind, peer, reason }: CallFailed): NoAnswer => {
  if (kind === "bad_message") return { _tag: "NotRun", code: "invalidQuestion", detail }
  // Both can happen after the handler has run.
  if (kind === "too_large" || reason === "internal") return { _tag: "Unknown", code: "invalidAnswer", detail }
  return notTaken.has(kind)
    ? { _tag: "Retry", code: "unreachable", detail: `its owner ${peer} was not reached: ${detail}` }
    : { _tag: "Unknown", code: "ownerLost", detail }
}
