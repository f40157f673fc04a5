/** Keeps the history of leaders in a small file on this node, and replaces the whole file at each change. */
import { readFile } from "node:fs/promises"

import { monotonicMillis } from "@coterie/membership"
import { replaceFile } from "@coterie/membership/internal/replaceFile"
import { Clock, Duration, Effect, Queue, Schema } from "effect"

import { ifMissing } from "../../../system/attempt.ts"
import type { DatedChange } from "../core/changeLog.ts"
import { LeaderChange } from "./LeaderChange.ts"

/** The times are ms since 1970. A later version may only add fields, and they must be optional. */
const Content = Schema.fromJsonString(
  Schema.Struct({
    schema: Schema.Literal("leaders/v1"),
    changes: Schema.Array(Schema.Struct({ ...LeaderChange.fields, atMillis: Schema.Finite }))
  })
)
const decode = Schema.decodeUnknownEffect(Content)
const encode = Schema.encodeEffect(Content)

/** Delays the write after a change, so that it does not compete with the election's own writes. */
const writeDelay = Duration.seconds(1)

/** Where the history survives a stop of all agents. */
export interface HistoryFile {
  /** What was kept, in monotonic ms of this process. */
  readonly kept: ReadonlyArray<DatedChange>
  /** Has the file hold this soon. */
  save(changes: ReadonlyArray<DatedChange>): Effect.Effect<void>
}

/**
 * Opens the file if it exists, and writes to it until the scope closes. An unreadable file is logged, and replaced at
 * the next change.
 */
export const openHistoryFile = Effect.fnUntraced(function* (path: string) {
  const content = yield* Effect.promise(() => readFile(path, "utf8").catch(ifMissing(JSON.stringify(nothing)))).pipe(
    Effect.flatMap(decode),
    Effect.catchCause((cause) =>
      Effect.as(
        Effect.logWarning("cannot read the leader history from disk; starting a new history", { path }, cause),
        nothing
      )
    )
  )
  const clockOffset = Effect.zipWith(Clock.currentTimeMillis, monotonicMillis, (wall, monotonic) => wall - monotonic)
  const offset = yield* clockOffset
  const nowMillis = yield* monotonicMillis

  let pending: ReadonlyArray<DatedChange> | undefined
  const changed = yield* Queue.sliding<void>(1)
  const write = Effect.fnUntraced(function* (changes: ReadonlyArray<DatedChange>) {
    const shift = yield* clockOffset
    const dated = changes.map((change) => ({ ...change, atMillis: Math.round(change.atMillis + shift) }))
    const text = yield* Effect.orDie(encode({ schema: "leaders/v1", changes: dated }))
    yield* Effect.tryPromise(() => replaceFile(path, `${text}\n`)).pipe(
      Effect.catch((error) => Effect.logWarning("cannot write the leader history to disk", { path, error }))
    )
  })
  const writePending = Effect.suspend(() => {
    const changes = pending
    pending = undefined
    return changes === undefined ? Effect.void : Effect.uninterruptible(write(changes))
  })
  yield* Effect.addFinalizer(() => writePending)
  yield* Effect.forkScoped(
    Effect.forever(Effect.andThen(Effect.andThen(Queue.take(changed), Effect.sleep(writeDelay)), writePending))
  )
  return {
    // A clock that was set back dates nothing into the future.
    kept: content.changes.map(({ atMillis, ...change }) =>
      Object.assign(change, { atMillis: Math.min(nowMillis, atMillis - offset) })
    ),
    save: (changes) =>
      Effect.suspend(() => {
        pending = changes
        return Effect.asVoid(Queue.offer(changed, undefined))
      })
  } satisfies HistoryFile
})

const nothing: typeof Content.Type = { schema: "leaders/v1", changes: [] }
