/**
 * A cache whose entries keep a bound on staleness.
 *
 * An entry's age counts from the closed timestamp before its load, not from the load: a time to live would add to the
 * replica's own lag.
 */
import { Cache, Duration, Effect, Exit, MutableHashMap, Option } from "effect"

import { closedMillisOf } from "./core/closedTime.ts"
import type { GatedAnswer } from "./gatedRead.ts"
import { ageMillisAt } from "./readRoute.ts"
import type { TrackedReplica } from "./trackReplica.ts"

/** A cache of `Reads`, whose values are never older than its bound. Keys are compared by value, as `Equal.equals` does. */
export interface ReadCache<Key, A, E> {
  /**
   * The cached value, or a newly loaded one. Concurrent calls share a load. Failures are not cached. All callers get
   * the same value, so don't change it.
   */
  readonly get: (key: Key) => Effect.Effect<A, E>
  /**
   * Drops the entry and any load in progress, and makes the next load strong. Call it after your write. It acts in this
   * process only.
   */
  readonly invalidate: (key: Key) => Effect.Effect<void>
}

interface ReadCacheParts<Key, A, E, R> {
  readonly replica: TrackedReplica
  readonly stalenessMillis: number
  readonly max: number
  /** Reads the key with this bound; 0 is a strong read. */
  readonly load: (key: Key, stalenessMillis: number) => Effect.Effect<GatedAnswer<A>, E, R>
}

export const makeReadCache = Effect.fnUntraced(function* <Key, A, E, R>(
  parts: ReadCacheParts<Key, A, E, R>
): Effect.fn.Return<ReadCache<Key, A, E>, never, R> {
  const { load, max, replica, stalenessMillis } = parts
  const isWithinBound = (closedMillis: number, atMillis: number) =>
    ageMillisAt(closedMillis, atMillis) <= stalenessMillis
  const invalidated = makeInvalidations<Key>((atMillis) => isWithinBound(atMillis, replica.nowMillis()))
  // Loads in progress are kept apart from the entries, so that they stay shared when a full cache evicts their keys.
  const loads = yield* Cache.make({
    lookup: (key: Key) => load(key, invalidated.needsStrongLoad(key) ? 0 : stalenessMillis),
    capacity: Number.POSITIVE_INFINITY,
    timeToLive: Duration.zero
  })
  const entries = yield* Cache.makeWith((key: Key) => Cache.get(loads, key), {
    capacity: max,
    timeToLive: (exit) => (Exit.isSuccess(exit) ? Duration.infinity : Duration.zero)
  })
  return {
    get: Effect.fnUntraced(function* (key) {
      const askedAtMillis = replica.nowMillis()
      const isValid = (entry: GatedAnswer<A>) => isWithinBound(closedMillisOf(entry, replica.state()), askedAtMillis)
      const cached = yield* Cache.getSuccess(entries, key)
      if (Option.isSome(cached) && isValid(cached.value)) return cached.value.value
      // A shared load may have begun too long ago. One that begins after this call is always valid.
      for (;;) {
        const entry = yield* Cache.get(entries, key)
        if (isValid(entry)) return entry.value
        // Another caller may have started the next load already; `invalidateWhen` would wait for it.
        if (Option.exists(yield* Cache.getSuccess(entries, key), (current) => current === entry)) {
          yield* Cache.invalidateWhen(entries, key, (current) => current === entry)
        }
      }
    }),
    invalidate: (key) =>
      Effect.suspend(() => {
        invalidated.add(key, replica.nowMillis())
        return Effect.andThen(Cache.invalidate(loads, key), Cache.invalidate(entries, key))
      })
  }
})

/**
 * Keys that were invalidated. Once that is longer ago than the bound, any bounded read sees the write, and the key may
 * be forgotten.
 */
const makeInvalidations = <Key>(isRecent: (atMillis: number) => boolean) => {
  const times = MutableHashMap.empty<Key, number>()
  return {
    add: (key: Key, nowMillis: number): void => {
      MutableHashMap.remove(times, key)
      for (const [older, atMillis] of times) {
        if (isRecent(atMillis)) break
        MutableHashMap.remove(times, older)
      }
      MutableHashMap.set(times, key, nowMillis)
    },
    /** A recent key stays: its strong load may fail, or be evicted. */
    needsStrongLoad: (key: Key): boolean => {
      const atMillis = MutableHashMap.get(times, key)
      if (!Option.exists(atMillis, isRecent)) MutableHashMap.remove(times, key)
      return Option.isSome(atMillis)
    }
  }
}
