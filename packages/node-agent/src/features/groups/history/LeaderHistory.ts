/**
 * Merges the history of leaders from all agents. Each agent keeps it on disk, so it survives a stop of the whole
 * cluster.
 */
import { type Membership, monotonicMillis, PeerCall, type PeerCalls } from "@coterie/membership"
import { Effect, Schema } from "effect"

import { gather } from "../../../peers/gather.ts"
import { type DatedChange, mergeChanges, isSameChange } from "../core/changeLog.ts"
import type { HistoryFile } from "./historyFile.ts"
import { LeaderChange } from "./LeaderChange.ts"

/** Changes of leaders. */
export interface LeaderHistory {
  record(changes: ReadonlyArray<LeaderChange>): Effect.Effect<void>
  /** All that this agent and the others know, oldest first. */
  readonly all: Effect.Effect<ReadonlyArray<DatedChange>>
}

const historyCall = PeerCall.make({
  name: "leader.history",
  reply: Schema.Array(Schema.Struct({ ...LeaderChange.fields, ageMs: Schema.Finite })),
  replyBytesMax: 1_048_576
})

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
      return file === undefined || isSameChange(before, known) ? Effect.void : file.save(known)
    })
  yield* historyCall.serve(calls, () =>
    Effect.map(monotonicMillis, (nowMillis) =>
      known.map(({ atMillis, ...change }) => ({ ...change, ageMs: nowMillis - atMillis }))
    )
  )
  const askFor = Effect.fnUntraced(function* (agent: string) {
    const told = yield* historyCall.call(calls, agent)
    const nowMillis = yield* monotonicMillis
    yield* learn(told.map(({ ageMs, ...change }) => Object.assign(change, { atMillis: nowMillis - ageMs })))
  })
  return {
    record: (changes) =>
      Effect.flatMap(monotonicMillis, (atMillis) => learn(changes.map((change) => ({ ...change, atMillis })))),
    all: Effect.gen(function* () {
      const others = (yield* membership.members).filter(({ id, state }) => id !== membership.self && state === "alive")
      yield* gather(
        others.map(({ id }) => id),
        askFor
      )
      return known
    })
  } satisfies LeaderHistory
})
