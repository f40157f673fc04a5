/** The command line's own connection to an engine. */
import { Effect, ScopedRef } from "effect"

import { type Message, tooLarge } from "../core/framing.ts"
import { messageBytesMax, problemIn, stringsMessage } from "../core/messages.ts"
import { resultsIn, type StatementResult } from "../core/results.ts"
import { levelSetting } from "../core/rewrite.ts"
import { type SqlProblem, sqlState } from "../core/SqlProblem.ts"
import { literal } from "../core/tokens.ts"
import type { StartEngine } from "../engine/engineStarter.ts"
import { makeSession, type Session, type SessionOptions, startupMessage } from "../session/Session.ts"
import { SqlError, sqlError } from "../SqlError.ts"

/** What became of a query. */
export interface Outcome {
  readonly results: ReadonlyArray<StatementResult>
  readonly notices: ReadonlyArray<SqlProblem & { readonly severity: string }>
  readonly error: SqlProblem | undefined
}

/** The command line holds a result in memory to lay it out. */
const resultBytesMax = 32 * 1_048_576

const exchange = Effect.fnUntraced(function* (session: Session, message: Message) {
  if (message.body.length > messageBytesMax)
    return yield* new SqlError({ problem: tooLarge(message.body.length, messageBytesMax) })
  const messages: Array<Message> = []
  let bytes = 0
  yield* session.run(message, (more) => {
    for (const each of more) {
      messages.push(each)
      bytes += 32 + each.body.length
    }
    return bytes > resultBytesMax
      ? sqlError(
          sqlState.limitExceeded,
          "the result is larger than 32 MiB; add a LIMIT, or use psql with coterie sql --listen"
        )
      : Effect.void
  })
  return messages
})

/** Starts an engine that lives as long as the scope. */
export const openClient = Effect.fnUntraced(function* (startEngine: StartEngine, options: SessionOptions) {
  const open = Effect.tap(
    Effect.map(startEngine, (engine) => makeSession(engine, options)),
    (session) => exchange(session, startupMessage)
  )
  const current = yield* ScopedRef.fromAcquire(open)
  let isInTransaction = false
  let level = "DEFAULT"

  /** Fails when the engine is of no more use, as after a deadline. */
  const query = Effect.fnUntraced(function* (text: string) {
    const messages = yield* exchange(yield* ScopedRef.get(current), stringsMessage("Q", text))
    const ofType = (wanted: string) => messages.filter(({ type }) => type === wanted)
    isInTransaction = ofType("Z")[0]?.body.toString() !== "I"
    return {
      results: resultsIn(messages),
      notices: ofType("N").map(problemIn),
      error: ofType("E").map(problemIn)[0]
    } satisfies Outcome
  })

  return {
    query,
    isInTransaction: (): boolean => isInTransaction,
    cancel: Effect.flatMap(ScopedRef.get(current), ({ cancel }) => cancel),
    /** Notes the read level for `restart`. */
    noteLevel: Effect.gen(function* () {
      if (!isInTransaction) level = literal((yield* query(`SHOW ${levelSetting}`)).results[0]?.rows[0]?.[0] ?? "")
    }),
    /**
     * Replaces the engine. An open transaction goes on as a failed one, so that its further changes are not stored one
     * by one.
     */
    restart: Effect.gen(function* () {
      const wasInTransaction = isInTransaction
      yield* ScopedRef.set(current, open)
      yield* query(`SET ${levelSetting} = ${level}`)
      if (wasInTransaction) yield* query("BEGIN; SELECT 1 / 0")
    })
  }
})

export type Client = Effect.Success<ReturnType<typeof openClient>>
