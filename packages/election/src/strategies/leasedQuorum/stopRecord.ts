/**
 * Keeps the record of an orderly stop beside a voter's promise. A later process erases it with its first vote, also if
 * it is of a release that does not know the record.
 */
import type { NodeId } from "@coterie/membership"
import { Effect, Semaphore } from "effect"

import type { StopRecord } from "../../leadership/LeaderLease.ts"
import type { VotedUnder } from "./core/votedUnder.ts"
import type { PromiseStore } from "./PromiseStore.ts"

/** The election must save through the returned store, so that its later votes keep the record. */
export const withStopRecord = Effect.fnUntraced(function* (store: PromiseStore["Service"]) {
  const { loadVoted = Effect.undefined } = store
  const inTurn = (yield* Semaphore.make(1)).withPermits(1)
  let stored = (yield* loadVoted)?.stoppedAmong
  let own: ReadonlyArray<NodeId> | undefined
  /** Any of these may have led with this process's vote. */
  const voters = new Set<NodeId>()

  const save = Effect.fnUntraced(function* (promised: number, voted?: VotedUnder) {
    for (const id of voted?.voters ?? []) voters.add(id)
    yield* store.save(promised, voted && { ...voted, stoppedAmong: own && [...new Set([...own, ...voters])] })
  })
  const replace = Effect.fnUntraced(function* (nodes: ReadonlyArray<NodeId> | undefined) {
    own = nodes
    const voted = yield* loadVoted
    if (voted !== undefined && (nodes ?? voted.stoppedAmong) !== undefined) yield* save(yield* store.load, voted)
  }, inTurn)

  const stopRecord: StopRecord = {
    take: Effect.suspend(() => {
      const found = stored
      stored = undefined
      return Effect.match(replace(undefined), { onFailure: () => undefined, onSuccess: () => found })
    }),
    voters: Effect.sync(() => [...voters]),
    leave: (nodes) => Effect.ignore(replace(nodes))
  }
  return {
    store: { ...store, save: (promised, voted) => inTurn(save(promised, voted)) } satisfies typeof store,
    stopRecord
  }
})
