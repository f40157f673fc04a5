/**
 * One client's conversation with its own engine. It rewrites the console's statements, answers the engine's questions
 * and keeps the deadline.
 */
import { monotonicMillis } from "@coterie/membership"
import { Deferred, Duration, Effect } from "effect"

import { formatDuration } from "../../../config/configValues.ts"
import type { Asking } from "../../../tables/Table.ts"
import { encodeMessages, int32, makeFramer, type Message } from "../core/framing.ts"
import {
  problemIn,
  problemMessage,
  protocolVersion,
  queryIn,
  stringsMessage,
  stringsOf,
  withPosition
} from "../core/messages.ts"
import { rewrite } from "../core/rewrite.ts"
import { type SqlProblem, sqlState } from "../core/SqlProblem.ts"
import type { Engine } from "../engine/Engine.ts"
import { SqlError } from "../SqlError.ts"
import { checkLevel, makeAnswerer, type Sources } from "./answerEngine.ts"
import { type Emit, syncBeforeQuery } from "./syncBeforeQuery.ts"

/** A connection to the console. */
export interface Session {
  /**
   * Runs a client's message to its end. An error of a statement is emitted; a failure means that the engine is of no
   * more use.
   */
  run(message: Message, emit: Emit): Effect.Effect<void, SqlError, Asking>
  /**
   * Sets a setting, and the value that RESET returns to. It needs an open transaction, and an invalid value ends the
   * engine.
   */
  setDefault(name: string, value: string): Effect.Effect<void, SqlError>
  /** Fails the `run` that is in progress, if there is one. */
  readonly cancel: Effect.Effect<void>
}

/** What every session of a console has. */
export interface SessionOptions extends Sources {
  /** How long the engine may work on one message. Time spent waiting for the agent does not count. */
  readonly deadline: Duration.Duration
}

/** The message that begins a session. The engine answers it as a server does after a login. */
export const startupMessage: Message = {
  type: "",
  body: Buffer.concat([int32(protocolVersion), stringsMessage("", "user", "postgres", "").body])
}

/** Maximum size of a row. */
const rowBytesMax = 64 * 1_048_576

/** A syntax error. It stands in for a query that the console refuses, so that the transaction fails as after any error. */
const refusedQuery = "refused"

/** The state of one message on its way through the engine. */
interface Exchange {
  /** Replaces the engine's next error, which only says that a file cannot be opened, or that `refusedQuery` is no SQL. */
  problem?: SqlProblem | undefined
  originalPosition?: (position: number) => number
  /** The names of the changes whose CommandComplete is still to come. */
  readonly changes: Array<string>
  hasCommitted: boolean
}

/** The engine must not have had a message yet. */
export const makeSession = (engine: Engine, options: SessionOptions): Session => {
  const answerer = makeAnswerer(options)
  const output = makeFramer()
  let cancelled = Deferred.makeUnsafe<void>()

  const forward = Effect.fnUntraced(function* (bytes: Buffer, exchange: Exchange, emit: Emit) {
    output.push(bytes)
    const messages: Array<Message> = []
    for (
      let next = output.next({ bytesMax: rowBytesMax });
      next !== undefined;
      next = output.next({ bytesMax: rowBytesMax })
    ) {
      if ("code" in next) return yield* new SqlError({ problem: next })
      if (next.type === "E" && problemIn(next).severity !== "ERROR")
        return yield* new SqlError({ problem: problemIn(next) })
      if (endsTransaction(next)) answerer.endTransaction()
      messages.push(forClient(next, exchange))
    }
    yield* emit(messages)
  })

  const reply = Effect.fnUntraced(function* (question: Buffer, exchange: Exchange, emit: Emit) {
    const result = yield* Effect.result(answerer.answer(question))
    // A commit's outcome matters more than a cancel request that came too late for it.
    if (result._tag === "Failure" || result.success.hasCommitted === true) cancelled = Deferred.makeUnsafe()
    if (result._tag === "Failure") {
      exchange.problem = result.failure.problem
      return yield* engine.send("F", Buffer.alloc(0))
    }
    const { body, change, hasCommitted = false, notices = [] } = result.success
    if (change !== undefined) exchange.changes.push(change)
    exchange.hasCommitted ||= hasCommitted
    yield* emit(notices)
    yield* engine.send("R", body)
  })

  const run = Effect.fnUntraced(function* (message: Message, emit: Emit, problem?: SqlProblem) {
    const exchange: Exchange = { changes: [], hasCommitted: false, problem }
    cancelled = Deferred.makeUnsafe()
    if (message.type === "Q" || message.type === "B") answerer.beginStatement(yield* monotonicMillis)
    yield* engine.send("Q", encodeMessages([forEngine(message, exchange)]))
    for (let leftMillis = Duration.toMillis(options.deadline); ;) {
      const beganMillis = yield* monotonicMillis
      const cancel = Effect.as(Deferred.await(cancelled), "canceling statement due to user request")
      const next = yield* Effect.timeoutOrElse(Effect.raceFirst(cancel, engine.receive), {
        duration: Math.max(0, leftMillis),
        orElse: () => Effect.succeed(tooLate(options.deadline))
      })
      if (typeof next === "string") return yield* stopped(next, exchange)
      if (next.type === "Z") return
      if (next.type === "O") yield* forward(next.body, exchange, emit)
      leftMillis -= (yield* monotonicMillis) - beganMillis
      if (next.type === "A") yield* reply(next.body, exchange, emit)
    }
  })

  return {
    run: syncBeforeQuery(run),
    setDefault: (name, value) =>
      Effect.andThen(engine.send("D", stringsMessage("", name, value).body), Effect.asVoid(engine.receive)),
    cancel: Effect.suspend(() => Effect.asVoid(Deferred.succeed(cancelled, undefined)))
  }
}

/** ReadyForQuery outside a transaction, or the end of a COMMIT, after which the next transaction may begin at once. */
const endsTransaction = ({ body, type }: Message): boolean =>
  (type === "Z" && body.toString() === "I") || (type === "C" && stringsOf(body)[0] === "COMMIT")

const tooLate = (deadline: Duration.Duration): string =>
  `canceling statement after its deadline of ${formatDuration(deadline)}; --deadline sets another`

const stopped = (message: string, { hasCommitted }: Exchange): SqlError =>
  new SqlError({
    problem: {
      code: sqlState.cancelled,
      message,
      detail: hasCommitted ? "The changes that this query committed before are stored." : undefined
    }
  })

const forEngine = (message: Message, exchange: Exchange): Message => {
  const query = queryIn(message)
  if (query === undefined) return message
  const rewritten = exchange.problem ?? rewrite(query.text, checkLevel)
  if ("code" in rewritten) {
    exchange.problem = rewritten
    return query.withText(refusedQuery)
  }
  exchange.originalPosition = rewritten.originalPosition
  return rewritten.text === query.text ? message : query.withText(rewritten.text)
}

const forClient = (message: Message, exchange: Exchange): Message => {
  if (message.type === "C" && stringsOf(message.body)[0] === "CALL")
    return stringsMessage("C", exchange.changes.shift() ?? "CALL")
  if (message.type !== "E") return message
  const { originalPosition, problem } = exchange
  // A DO block may have caught the error about the file, and failed later for another reason.
  if (problem !== undefined && (originalPosition === undefined || problemIn(message).message.includes("/coterie/")))
    return problemMessage("ERROR", problem)
  return originalPosition === undefined ? message : withPosition(message, originalPosition)
}
