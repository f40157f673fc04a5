/** Keeps the record of orderly stops beside a voter's promise. */
import { Effect, Semaphore } from "effect"

import type { StopRecord } from "../../leadership/LeaderLease.ts"
import type { VotedUnder } from "./core/votedUnder.ts"
import type { PromiseStore } from "./PromiseStore.ts"

/** The election must save through the returned store, so that its later votes keep the record. */
export const withStopRecord = Effect.fnUntraced(function* (store: PromiseStore["Service"]) {
  const { loadVoted = Effect.undefined } = store
  const withMutex = (yield* Semaphore.make(1)).withPermits(1)
  let stoppedRuns = (yield* loadVoted)?.stoppedRuns

  const save = (promised: number, voted?: VotedUnder) =>
    Effect.suspend(() => store.save(promised, voted && { ...voted, stoppedRuns }))
  const replace = Effect.fnUntraced(function* (runs: ReadonlyArray<string>) {
    stoppedRuns = runs
    const voted = yield* loadVoted
    if (voted !== undefined) yield* save(yield* store.load, voted)
  }, withMutex)

  const stopRecord: StopRecord = {
    read: Effect.sync(() => stoppedRuns ?? []),
    write: (runs) => Effect.ignore(replace(runs))
  }
  return {
    store: { ...store, save: (promised, voted) => withMutex(save(promised, voted)) } satisfies typeof store,
    stopRecord
  }
})
