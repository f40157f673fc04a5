/**
 * The caller's side of a read: it asks the nearest copy, and the next one when that refuses or is slow. A read changes
 * nothing, so several copies may work on it at once.
 */
import { stalenessMillisOf } from "@coterie/election"
import type { NodeId } from "@coterie/membership"
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { unknownAmong } from "@coterie/membership/internal/options"
import { type Context, Deferred, Duration, Effect, Latch, Metric, Result, Schedule, Schema } from "effect"

import { Annotated } from "../calls/Annotated.ts"
import type { Attempt, Reply, Send } from "../calls/Attempt.ts"
import {
  checkRequest,
  type Finishing,
  hasStopped,
  locateKey,
  makeOpenRequests,
  unsendableQuestion
} from "../calls/openRequests.ts"
import { type CallerSpan, callerSpanOf, isTraced } from "../calls/spans.ts"
import { hasTimeInTurn } from "../calls/turnTimer.ts"
import { copyValue, decodeThrown, decodeValue, describeThrown, encodeThrown, encodeValue } from "../calls/values.ts"
import { shardOfKey } from "../core/shardOfKey.ts"
import { type ShardRead, ShardReadFailed, type ShardReadOptions } from "../model/ShardRead.ts"
import type { ShardsService } from "../model/ShardsService.ts"
import {
  notesOf,
  type ReadRefusal,
  ReadRefused,
  ReadReply,
  type ReadRequest,
  readsOf,
  withoutNotes
} from "./readMessages.ts"
import { type ReadServer, unsendable } from "./serveReads.ts"

/** The way to the copies of some shards. */
export interface ReadRoute {
  readonly name: string
  readonly count: number
  readonly self: NodeId
  /** Undefined in a process without state. */
  readonly local: ReadServer | undefined
  /** The processes that are thought to have a copy, the nearest first. */
  readonly copiesOf: (shard: number) => ReadonlyArray<NodeId>
  readonly sendTo: (node: NodeId) => Send
  /** Asks for news of the copies. */
  readonly refresh: Effect.Effect<unknown>
}

/** The answer, or why there is none. */
export type ReadResult = Result.Result<ShardRead<unknown>, ShardReadFailed>

/** The reads that one process makes at the shards of one name. */
export interface Reader extends Finishing {
  /** The failure of a read that has an option besides `known`; else undefined. */
  readonly refuseUnknown: (key: string, known: ReadonlyArray<string>, options: unknown) => ReadResult | undefined
  /** The result if this process's own copy can give it at once; else undefined. */
  readonly readNow: (key: string, question: unknown, options: ShardReadOptions | undefined) => ReadResult | undefined
  /** Reads at any copy. It fails with the code `aborted` when `aborted` returns. */
  readonly read: (
    key: string,
    question: unknown,
    options: ShardReadOptions | undefined,
    aborted?: Effect.Effect<void>
  ) => Effect.Effect<ShardRead<unknown>, ShardReadFailed>
}

type Failure = ReadRefusal & { readonly error?: unknown }
type Outcome = ShardRead<unknown> | Failure

/** The next copy is asked as well when a copy has not replied within this time. */
const hedgeTime = Duration.millis(250)

/** Between rounds in which no process had a copy. */
const pauses = Schedule.min([Schedule.exponential("10 millis"), Schedule.spaced("200 millis")])

/** With its attributes built in: `Metric.withAttributes` would cost each read as much as all the rest. */
const readsMade = (kind: string, outcome: string) =>
  Metric.counter("shards_reads_total", {
    description: "Reads that this process made, by outcome: answered, or the code of the failure",
    incremental: true,
    attributes: { space: kind, outcome }
  })

/** A reader. When the scope closes, it ends the open reads at once. */
export const makeReader = Effect.fnUntraced(function* (given: ReadRoute) {
  // One request for news serves all reads that wait. No read may interrupt it for the others.
  const refresh = Effect.uninterruptible((yield* makeSteadyCache(given.refresh, "50 millis")).get)
  const route = { ...given, refresh }
  const { count, local, name } = route
  const context = yield* Effect.context()
  const answered = readsMade(name, "answered")
  const stopped = yield* Deferred.make<Outcome>()
  const reads = makeOpenRequests("reads")

  yield* Effect.addFinalizer(() => Effect.andThen(Deferred.succeed(stopped, hasStopped), reads.finishing.finish))

  const resultOf = (key: string, outcome: Outcome): ReadResult => {
    ;("code" in outcome ? readsMade(name, outcome.code) : answered).updateUnsafe(1, context)
    if (!("code" in outcome)) return Result.succeed(outcome)
    return Result.fail(new ShardReadFailed({ name, ...locateKey(key, count), ...outcome }))
  }

  return {
    refuseUnknown: (key, known, options) => {
      const unknown = unknownAmong(known, options)
      return unknown && resultOf(key, { code: "invalidQuestion", detail: unknown.detail })
    },
    readNow: (key, question, options) => {
      const checked = check(key, options)
      if ("code" in checked) return resultOf(key, checked)
      if (local === undefined || reads.refusal() !== undefined || !hasTimeInTurn()) return undefined
      reads.begin()
      const outcome = readHere(local, shardOfKey(key, count), { key, question }, checked)
      reads.end()
      return outcome && resultOf(key, outcome)
    },
    read: (key, question, options, aborted = Effect.never) =>
      Effect.contextWith((own: Context.Context<never>): Effect.Effect<Outcome> => {
        const checked = check(key, options)
        if ("code" in checked) return Effect.succeed(checked)
        const refusal = reads.refusal()
        if (refusal !== undefined) return Effect.succeed(refusal)
        reads.begin()
        return Effect.raceAllFirst([
          Deferred.await(stopped),
          Effect.as(aborted, abortedByCaller),
          askCopies(route, { key, question, span: callerSpanOf(own) }, checked)
        ]).pipe(Effect.ensuring(Effect.sync(reads.end)))
      }).pipe(Effect.flatMap((outcome) => Effect.fromResult(resultOf(key, outcome)))),
    ...reads.finishing
  } satisfies Reader
})

/** The names in `ShardReadOptions`. */
export const readOptions = ["level", "after", "timeout"]

/** The `read` of a reader. */
export const effectRead =
  (reader: Reader): NonNullable<ShardsService["read"]> =>
  (key, question, options) => {
    const read = () => {
      const result = reader.refuseUnknown(key, readOptions, options) ?? reader.readNow(key, question, options)
      return result === undefined ? reader.read(key, question, options) : Effect.fromResult(result)
    }
    return Effect.contextWith((context: Context.Context<never>) =>
      isTraced(context) ? Effect.withSpan(Effect.suspend(read), "Shards.read", clientSpan) : read()
    )
  }

const clientSpan = { kind: "client", captureStackTrace: false } as const

const abortedByCaller: Outcome = { code: "aborted", detail: "the caller aborted the read" }

interface Checked {
  readonly stalenessMillis: number
  readonly after: number | undefined
  readonly timeoutMillis: number
}

/** The level of the latest read. Most reads have the same, and parsing it shows in the profile of a local read. */
let parsed: { readonly level: unknown; readonly stalenessMillis: number | string } = {
  level: "strong",
  stalenessMillis: 0
}

/** Callers in plain JavaScript can pass anything. */
const check = (key: string, options: ShardReadOptions | undefined): Checked | Failure => {
  if (typeof options !== "object" && typeof options !== "undefined")
    return { code: "invalidLevel", detail: `the options must be an object, such as { level: "eventual" }` }
  const { after, level = "strong", timeout } = options ?? {}
  if (level !== parsed.level) parsed = { level, stalenessMillis: stalenessMillisOf(level) }
  const { stalenessMillis } = parsed
  if (typeof stalenessMillis === "string") return { code: "invalidLevel", detail: stalenessMillis }
  const timeoutMillis = checkRequest(key, timeout)
  if (typeof timeoutMillis !== "number") return timeoutMillis
  if (after === undefined || Number.isFinite(after)) return { stalenessMillis, after, timeoutMillis }
  const detail = `after must be a position, a finite number, but is ${typeof after} ${describeThrown(after)}`
  return { code: "invalidQuestion", detail }
}

const threw = (error: unknown): Failure => ({
  code: "readFailed",
  detail: `read threw ${describeThrown(error)}`,
  error
})

/** Values are copied as if they had travelled: a caller must not get hold of the state itself. */
const readHere = (
  local: ReadServer,
  shard: number,
  { key, question }: { readonly key: string; readonly question: unknown },
  demand: Checked
): Outcome | undefined => {
  let failure: (thrown: unknown) => Failure = unsendableQuestion
  try {
    const asked = { key, question: copyValue(question) }
    failure = threwHere
    const read = local.readNow(shard, asked, demand)
    failure = unsendable
    return (
      read && {
        answer: copyValue(read.answer),
        position: read.position,
        age: read.age,
        servedBy: read.servedBy
      }
    )
  } catch (thrown) {
    return failure(thrown)
  }
}

const threwHere = (thrown: unknown): Failure =>
  thrown instanceof ReadRefused ? thrown.refusal : threw(decodeThrown(encodeThrown(thrown)))

/** Asks all copies in turn, and again while none of them has anything to say about the read itself. */
const askCopies = (
  route: ReadRoute,
  { key, question, span }: { readonly key: string; readonly question: unknown; readonly span: CallerSpan | undefined },
  checked: Checked
): Effect.Effect<Outcome> => {
  const { after = null, stalenessMillis, timeoutMillis } = checked
  const request: ReadRequest = {
    question: withoutNotes(question),
    ...notesOf(question),
    after,
    stalenessMillis: Number.isFinite(stalenessMillis) ? stalenessMillis : null
  }
  const encoded = Result.try(() => encodeValue(request))
  if (Result.isFailure(encoded)) return Effect.succeed(unsendableQuestion(encoded.failure))
  const { copiesOf, count, local, name, refresh, self, sendTo } = route
  const shard = shardOfKey(key, count)
  const attempt: Attempt = {
    name: readsOf(name),
    shard,
    key,
    from: self,
    question: encoded.success,
    waitMillis: 0,
    span,
    timeoutMillis
  }
  const refusals: Array<Failure> = []
  let waiting = 0

  const ask = (node: NodeId) =>
    Effect.callback<Outcome, undefined>((resume) => {
      waiting++
      const withdraw = sendTo(node)(attempt, (reply) => {
        waiting--
        const outcome = outcomeOf(reply, question instanceof Annotated)
        if (!("code" in outcome) || isFinal.has(outcome.code)) return resume(Effect.succeed(outcome))
        refusals.push(outcome)
        resume(Effect.fail(undefined))
      })
      return Effect.sync(withdraw)
    })
  const telling = () => refusals.find(({ code }) => code !== "noCopy")
  const round = Effect.suspend(() => {
    const others = copiesOf(shard).filter((node) => node !== self)
    return inTurn(local?.has(shard) === true ? [self, ...others] : others, ask)
  }).pipe(
    Effect.catch(() => {
      const refusal = telling()
      refusals.splice(0, refusals.length - 1)
      return refusal === undefined ? Effect.andThen(refresh, Effect.fail(undefined)) : Effect.succeed(refusal)
    })
  )
  const timedOut = (): Failure => {
    const time = Duration.format(Duration.millis(timeoutMillis))
    if (waiting > 0) return telling() ?? { code: "timeout", detail: `no copy answered within ${time}` }
    return { code: "noCopy", detail: `${refusals.at(-1)?.detail ?? noCopyDetail} (waited ${time})` }
  }
  const timeout = Effect.map(Effect.sleep(timeoutMillis), timedOut)
  return Effect.raceFirst(Effect.orDie(Effect.retry(round, pauses)), timeout)
}

/** Any other copy would say the same. */
const isFinal: ReadonlySet<Failure["code"]> = new Set(["readFailed", "invalidAnswer"])

const inTurn = (
  [first, ...others]: ReadonlyArray<NodeId>,
  ask: (node: NodeId) => Effect.Effect<Outcome, undefined>
): Effect.Effect<Outcome, undefined> => {
  if (first === undefined) return Effect.fail(undefined)
  if (others.length === 0) return ask(first)
  const refused = Latch.makeUnsafe()
  return Effect.race(
    Effect.tapError(ask(first), () => refused.open),
    Effect.andThen(Effect.timeoutOption(refused.await, hedgeTime), () => inTurn(others, ask))
  )
}

const decodeReply = Schema.decodeUnknownSync(ReadReply)
const noCopyDetail = "no process had a loaded copy of the shard"

const outcomeOf = (reply: Reply, readsNotes: boolean): Outcome => {
  if (!("value" in reply)) {
    const { code, detail } = reply
    if (code === "invalidQuestion" || code === "invalidAnswer") return { code, detail }
    return {
      code: "noCopy",
      detail: code === "noOwner" ? noCopyDetail : `no copy could be reached: ${detail}`
    }
  }
  try {
    if (reply._tag === "Threw") return threw(decodeThrown(reply.value))
    const decoded = decodeReply(decodeValue(reply.value))
    if ("code" in decoded) return decoded
    const { notes, ...read } = decoded
    return readsNotes ? { ...read, answer: new Annotated(read.answer, notes) } : read
  } catch (thrown) {
    return { code: "invalidAnswer", detail: `the copy's response is unreadable: ${describeThrown(thrown)}` }
  }
}
