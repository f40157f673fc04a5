/** The copy's side of a read. The copy decides whether it is fresh enough, never the caller's table. */

import { leaseTimeReader, mayServeRead, type ReadDemand, replicaAgeMillis } from "@coterie/election"
import type { NodeId } from "@coterie/membership"
import { Clock, Context, Effect, Exit, Schema } from "effect"

import { type Attempt, refuse, type Reply, type Send } from "../calls/Attempt.ts"
import { handlerSpanOptions, hasTracer } from "../calls/spans.ts"
import { decodeThrown, decodeValue, describeThrown, encodeThrown, encodeValue } from "../calls/values.ts"
import { clockDrift } from "../core/timing.ts"
import { hasCaughtUp } from "../host/core/hostCopies.ts"
import type { ShardRead } from "../model/ShardRead.ts"
import type { StateQuestion } from "../model/ShardState.ts"
import type { Copies } from "./keepCopies.ts"
import { notesOf, type ReadRefusal, ReadRefused, ReadRequest, withoutNotes } from "./readMessages.ts"

/** The copies of this process, as reads reach them. */
export interface ReadServer {
  /** Whether the copy of this shard can answer reads. */
  readonly has: (shard: number) => boolean
  /** The answer, not copied, if the gate is open; else undefined. Throws what `read` throws. */
  readonly readNow: (
    shard: number,
    asked: StateQuestion<unknown>,
    demand: Omit<ReadDemand, "askedAtMillis">
  ) => ShardRead<unknown> | undefined
  /** Answers, after a catch-up if the gate is shut. */
  readonly deliver: Send
}

interface Server<State> {
  readonly self: NodeId
  readonly copies: Copies<State>
  readonly nowMillis: () => number
}

export const serveReads = Effect.fnUntraced(function* <State>(self: NodeId, copies: Copies<State>) {
  const server: Server<State> = { self, copies, nowMillis: yield* leaseTimeReader }
  const context = yield* Effect.context()
  const runFork = Effect.runForkWith(context)

  const deliver: Send = (attempt, onReply) => {
    const { shard } = attempt
    const request = readRequest(attempt, server.nowMillis())
    if ("code" in request) return reply(onReply, refusal(request))
    const copy = loadedCopy(server, shard)
    const open = copies.find(shard)
    if (copy === undefined || open === undefined) return refuse(onReply, noCopy)
    if (copies.source.read === undefined) return reply(onReply, noReadFunction)
    if (mayServeRead(copy, request, clockDrift)) return reply(onReply, answer(server, shard, request))
    let isWithdrawn = false
    const fiber = runFork(open.catchUp)
    fiber.addObserver((exit) => {
      if (isWithdrawn) return
      if (copies.find(shard) !== open || !hasCaughtUp(copy)) return onReply(noCopy)
      if (Exit.isSuccess(exit)) return onReply(answer(server, shard, request))
      onReply(
        refusal({
          code: "catchUpFailed",
          detail: `the copy at ${self} could not catch up: ${copy.lastError}`
        })
      )
    })
    return () => {
      isWithdrawn = true
      fiber.interruptUnsafe()
      return true
    }
  }

  return {
    has: (shard) => loadedCopy(server, shard) !== undefined,
    readNow: (shard, asked, { after, stalenessMillis }) => {
      const copy = copies.state.copies.get(shard)
      const demand = { stalenessMillis, after, askedAtMillis: server.nowMillis() }
      return copy !== undefined && mayServeRead(copy, demand, clockDrift)
        ? readCopy(server, shard, asked, demand.askedAtMillis)
        : undefined
    },
    deliver: hasTracer(context) ? traced(deliver, context) : deliver
  } satisfies ReadServer
})

/** A span for each read, in the trace of its caller. It includes the wait for a catch-up. */
const traced =
  (deliver: Send, context: Context.Context<never>): Send =>
  (attempt, onReply) => {
    const span = Effect.runSyncWith(context)(
      Effect.makeSpan(attempt.name.replace("/", "."), handlerSpanOptions(attempt))
    )
    const end = (exit: Exit.Exit<unknown, unknown>) =>
      span.end(Context.get(context, Clock.Clock).currentTimeNanosUnsafe(), exit)
    let isOpen = true
    const withdraw = deliver(attempt, (reply) => {
      isOpen = false
      end(reply._tag === "Threw" ? Exit.fail(decodeThrown(reply.value)) : Exit.void)
      onReply(reply)
    })
    return () => {
      if (isOpen) end(Exit.interrupt())
      isOpen = false
      return withdraw()
    }
  }

const loadedCopy = <State>({ copies }: Server<State>, shard: number) => {
  const copy = copies.state.copies.get(shard)
  return copy !== undefined && hasCaughtUp(copy) ? copy : undefined
}

const readCopy = <State>(
  { copies, self }: Server<State>,
  shard: number,
  asked: StateQuestion<unknown>,
  askedAtMillis: number
): ShardRead<unknown> | undefined => {
  const copy = copies.state.copies.get(shard)
  const open = copies.find(shard)
  if (copy === undefined || open === undefined || copies.source.read === undefined) return undefined
  return {
    answer: copies.source.read(open.state, asked),
    position: copy.position,
    age: replicaAgeMillis(copy, askedAtMillis, clockDrift) / 1000,
    servedBy: self
  }
}

type Request = ReadDemand & StateQuestion<unknown> & Pick<ReadRequest, "notes">

const decodeRequest = Schema.decodeUnknownSync(ReadRequest)

const readRequest = ({ key, question: encoded }: Attempt, askedAtMillis: number): Request | ReadRefusal => {
  try {
    const { after, notes, question, stalenessMillis } = decodeRequest(decodeValue(encoded))
    return {
      key,
      question,
      notes,
      askedAtMillis,
      stalenessMillis: stalenessMillis ?? Infinity,
      after: after ?? undefined
    }
  } catch (thrown) {
    return { code: "invalidQuestion", detail: `the copy cannot read the request: ${describeThrown(thrown)}` }
  }
}

const answer = <State>(server: Server<State>, shard: number, request: Request): Reply => {
  const { after = -Infinity, askedAtMillis, key, notes, question, stalenessMillis } = request
  const position = loadedCopy(server, shard)?.position ?? -Infinity
  if (position < after)
    return refusal({
      code: "behind",
      detail: `the copy at ${server.self} has caught up to position ${position}, and the read asks for ${after}`
    })
  try {
    const asked = notes === undefined ? { key, question } : { key, question, notes }
    const read = readCopy(server, shard, asked, askedAtMillis)
    // A catch-up that this read waited for began after it arrived, though its timestamp was taken a moment earlier.
    return read === undefined ? noCopy : encodeAnswer({ ...read, age: Math.min(read.age, stalenessMillis / 1000) })
  } catch (thrown) {
    if (thrown instanceof ReadRefused) return refusal(thrown.refusal)
    return { _tag: "Threw", value: encodeThrown(thrown) }
  }
}

const encodeAnswer = (read: ShardRead<unknown>): Reply => {
  try {
    return {
      _tag: "Answered",
      value: encodeValue({ ...read, answer: withoutNotes(read.answer), ...notesOf(read.answer) })
    }
  } catch (thrown) {
    return refusal(unsendable(thrown))
  }
}

/** The refusal for an answer that cannot be copied. */
export const unsendable = (thrown: unknown): ReadRefusal => ({
  code: "invalidAnswer",
  detail: `read must be synchronous and return a value that can be sent: ${describeThrown(thrown)}`
})

const refusal = (refused: ReadRefusal): Reply => ({ _tag: "Answered", value: encodeValue(refused) })

const reply = (onReply: (reply: Reply) => void, made: Reply) => {
  onReply(made)
  return () => true
}

const noCopy = {
  _tag: "Retry",
  code: "noOwner",
  detail: "no process had a loaded copy of the shard"
} as const
const noReadFunction = refusal({ code: "invalidQuestion", detail: "the option state has no function read" })
