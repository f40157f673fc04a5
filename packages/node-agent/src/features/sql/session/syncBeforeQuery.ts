/**
 * A client may send a Query after an Execute, without a Sync between them. The engine then never ends the Execute's
 * implicit transaction, and would lose its changes silently. So the console sends that Sync itself, unless that would
 * commit changes without those of the Query.
 */
import { Effect } from "effect"

import type { Message } from "../core/framing.ts"
import { stringsMessage, stringsOf } from "../core/messages.ts"
import { type SqlProblem, sqlState } from "../core/SqlProblem.ts"
import type { SqlError } from "../SqlError.ts"

/** Takes messages for the client. */
export type Emit = (messages: ReadonlyArray<Message>) => Effect.Effect<void, SqlError>

const changeTag = /^(DRAIN|UNDRAIN|PIN|UNPIN|PAUSE|RESUME)$/

const needsSync: SqlProblem = {
  code: sqlState.notSupported,
  message: "a simple query cannot follow changes that no Sync has ended; send Sync first, or BEGIN before them"
}

/** Wraps the function that runs a message. Its third argument refuses a query. */
export const syncBeforeQuery = <R>(
  run: (message: Message, emit: Emit, problem?: SqlProblem) => Effect.Effect<void, SqlError, R>
) => {
  let isInBlock = false
  /** What has been executed since the last ReadyForQuery or error. */
  let unsynced: "changes" | "nothing" | "reads" = "nothing"
  const observe = ({ body, type }: Message): void => {
    if (type === "Z") isInBlock = body.toString() !== "I"
    if (type === "Z" || type === "E") unsynced = "nothing"
    if (type !== "C" && type !== "s") return
    const [tag = ""] = stringsOf(body)
    if (tag === "BEGIN" || tag === "START TRANSACTION") isInBlock = true
    if (tag === "COMMIT") isInBlock = false
    unsynced = changeTag.test(tag) || (unsynced === "changes" && tag !== "COMMIT") ? "changes" : "reads"
  }
  return Effect.fnUntraced(function* (message: Message, emit: Emit) {
    const observed: Emit = (messages) =>
      Effect.andThen(
        Effect.sync(() => messages.forEach(observe)),
        emit(messages)
      )
    if (message.type !== "Q" || unsynced === "nothing") return yield* run(message, observed)
    if (unsynced === "changes" && !isInBlock) return yield* run(message, observed, needsSync)
    yield* run(stringsMessage("S"), (messages) => emit(messages.filter(({ type }) => type !== "Z")))
    yield* run(message, observed)
  })
}
