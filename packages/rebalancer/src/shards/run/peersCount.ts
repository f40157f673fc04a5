/** Among peers, each state file remembers the number of shards of each kind. */
import { changeStateFile, readStateFile } from "@coterie/election/internal/stateFile"
import { Effect, Schedule } from "effect"

import { otherCount, type ShardCount } from "./shardCount.ts"

/** Fails with `OptionInvalid` if the file has another number. */
export const checkPeersCount = Effect.fnUntraced(function* (stateFile: string, kind: ShardCount) {
  const { shards = {} } = yield* readStateFile(stateFile)
  const stored = Object.hasOwn(shards, kind.name) ? shards[kind.name] : undefined
  if (stored !== undefined && stored !== kind.shards && stored !== kind.previousShards)
    return yield* otherCount(kind, String(stored), "the state file")
})

/** Run it only once a coordinator has accepted the number. The election reports a file that cannot be written. */
export const storePeersCount = (stateFile: string, { name, shards }: ShardCount): Effect.Effect<void> =>
  changeStateFile(stateFile, (saved) => ({ shards: { ...saved.shards, [name]: shards } })).pipe(
    Effect.retry(Schedule.spaced("1 second")),
    Effect.ignore
  )
