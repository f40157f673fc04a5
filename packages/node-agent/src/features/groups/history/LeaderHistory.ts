/** Who led, since when and why, as all agents together know it. Each keeps it on disk, so that it survives a stop of all. */
import { type Membership, monotonicMillis, type PeerCalls } from "@coterie/membership"
import { Duration, Effect, Schema } from "effect"

import { type DatedChange, mergeChanges, tellSame } from "../core/changeLog.ts"
import type { HistoryFile } from "./historyFile.ts"
import { LeaderChange } from "./LeaderChange.ts"

/** Changes of leaders. */
export interface LeaderHistory {
  record(changes: ReadonlyArray<LeaderChange>): Effect.Effect<void>
  /** All that this agent and the others know, oldest first. */
  readonly all: Effect.Effect<ReadonlyArray<DatedChange>>
}

const historyCall = "leader.history"
const Told = Schema.toCodecJson(Schema.Array(Schema.Struct({ ...LeaderChange.fields, ageMs: Schema.Finite })))
const answerTimeout = Duration.seconds(1)
const answerBytesMax = 1_048_576
/** Agents that are asked at a time. */
const askedAtOnce = 16

/** Begins with what the file holds, or without changes; answers the peers until the scope closes. */
export const makeLeaderHistory = Effect.fnUntraced(function* (
  calls: PeerCalls["Service"],
  membership: Membership["Service"],
  file?: HistoryFile
) {
  let known: ReadonlyArray<DatedChange> = file?.kept ?? []
  const learn = (told: ReadonlyArray<DatedChange>) =>
    Effect.suspend(() => {
      const before = known
      if (told.length > 0) known = mergeChanges(known, told)
      return file === undefined || tellSame(before, known) ? Effect.void : file.save(known)
    })
  yield* calls.answer(historyCall, () =>
    Effect.flatMap(monotonicMillis, (nowMillis) =>
      Effect.orDie(
        Schema.encodeEffect(Told)(
          known.map(({ atMillis, ...change }) => ({ ...change, ageMs: nowMillis - atMillis }))
        )
      )
    )
  )
  const askFor = Effect.fnUntraced(function* (agent: string) {
    const question = { name: historyCall, payload: null, timeout: answerTimeout }
    const told = yield* calls
      .call(agent, { ...question, replyBytesMax: answerBytesMax })
      .pipe(Effect.flatMap(Schema.decodeUnknownEffect(Told)))
    const nowMillis = yield* monotonicMillis
    yield* learn(told.map(({ ageMs, ...change }) => Object.assign(change, { atMillis: nowMillis - ageMs })))
  })
  return {
    record: (changes) =>
      Effect.flatMap(monotonicMillis, (atMillis) =>
        learn(changes.map((change) => ({ ...change, atMillis })))
      ),
    all: Effect.gen(function* () {
      const others = (yield* membership.members).filter(
        ({ id, state }) => id !== membership.self && state === "alive"
      )
      // One of an earlier release knows no history.
      yield* Effect.forEach(others, ({ id }) => Effect.ignore(askFor(id)), {
        concurrency: askedAtOnce,
        discard: true
      })
      return known
    })
  } satisfies LeaderHistory
})
