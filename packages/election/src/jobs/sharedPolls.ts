/** Lets the jobs of a process poll at the same moments, so that their reads share a round trip to the store. */
import { Deferred, Effect } from "effect"

import type { LeaseStore } from "../stores/LeaseStore.ts"

/** Waits for the next poll of any job, and for so many ms at most. */
export type NextPoll = (withinMillis: number) => Effect.Effect<void>

export const makeSharedPolls = (): NextPoll => {
  let next = Deferred.makeUnsafe<void>()
  const begin = Effect.suspend(() => {
    const due = next
    next = Deferred.makeUnsafe()
    return Deferred.succeed(due, undefined)
  })
  return (withinMillis) =>
    Effect.suspend(() => Effect.asVoid(Effect.raceFirst(Deferred.await(next), Effect.delay(begin, withinMillis))))
}

type Store = LeaseStore["Service"]

/**
 * The store for one election. Its first read of the lease is `first`, which has been sent already, and each later one
 * waits for `poll`.
 */
export const readingAt = (first: ReturnType<Store["read"]>, poll: Effect.Effect<void>, store: Store): Store => {
  let hasRead = false
  return {
    ...store,
    read: (name) =>
      Effect.suspend(() => {
        if (hasRead) return Effect.andThen(poll, store.read(name))
        hasRead = true
        return first
      })
  }
}
