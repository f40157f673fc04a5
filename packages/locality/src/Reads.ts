/**
 * Reads at a nearby replica of rqlite or etcd, with a bound on how old they are.
 *
 * A read with `bounded_staleness:S` sees every write that was acknowledged to any client more than S seconds before the
 * read began. If the replica cannot prove that, the read becomes a strong one.
 */
import type { ReadLevel } from "@coterie/election"
import { Context, Duration, Effect, Layer } from "effect"

import { type CacheLimits, checkCache, checkRead, type ReadOptions } from "./reads/checkRead.ts"
import { makeDeadline } from "./reads/deadline.ts"
import { gatedRead, type ServedBy } from "./reads/gatedRead.ts"
import { openEngine, type ReadTarget } from "./reads/openEngine.ts"
import { makeReadCache, type ReadCache } from "./reads/readCache.ts"
import { ReadFailed } from "./reads/ReadFailed.ts"
import { ageMillisAt } from "./reads/readRoute.ts"
import { checkReadsOptions, type ReadsOptionsInput } from "./reads/ReadsOptions.ts"
import { trackReplica } from "./reads/trackReplica.ts"

/** The result of a read, where it came from, and how old it may be. */
export interface ReadResult<A> {
  readonly value: A
  readonly servedBy: ServedBy
  /**
   * In seconds: the result includes every write that was acknowledged this long before the read began. Infinite for a
   * plain `eventual` read.
   */
  readonly age: number
}

/** Serves reads from the nearby replica. */
export class Reads extends Context.Service<
  Reads,
  {
    /**
     * Runs `read` against the replica if the level allows, and otherwise as a strong read. `read` may run twice, so it
     * must only read. Fails with its error, or with `ReadFailed`.
     */
    run<A, E, R>(
      level: ReadLevel,
      read: (target: ReadTarget) => Effect.Effect<A, E, R>,
      options?: ReadOptions
    ): Effect.Effect<ReadResult<A>, E | ReadFailed, R>
    /**
     * Makes a cache whose values keep the level's bound. `load` runs like the `read` of `run`. An invalid option is a
     * defect (`OptionInvalid`).
     */
    cache<Key, A, E, R>(
      options: CacheLimits & { readonly load: (key: Key, target: ReadTarget) => Effect.Effect<A, E, R> }
    ): Effect.Effect<ReadCache<Key, A, E | ReadFailed>, never, R>
  }
>()("@coterie/locality/Reads") {
  /**
   * Tracks the replica that `store` names. An invalid option is a defect (`OptionInvalid`). The layer starts even if
   * the store is down.
   */
  static readonly layer = (options: ReadsOptionsInput): Layer.Layer<Reads> =>
    Layer.effect(
      Reads,
      Effect.map(makeReads(options), ({ service }) => service)
    )
}

/** Rounds cost the engine a request each, so they stop in a process that does not read. */
const idleAfter = Duration.minutes(1)

/** The service, and its `run` apart from the deadline, so that `openReads` needs only one fiber for a read. */
export const makeReads = Effect.fnUntraced(function* (input: ReadsOptionsInput) {
  const options = yield* checkReadsOptions(input)
  const { targetOf, ...positions } = yield* openEngine(options)
  const { interval, store, timeout } = options
  const hasVoter = positions.confirmedNearby !== undefined
  const replica = yield* trackReplica({ group: store, ...positions, interval, idleAfter, hasVoter })
  const timedOut = () => {
    const reason = replica.problem()?.reason.message
    const detail = `the read took longer than ${Duration.format(timeout)}${reason === undefined ? "" : `; ${reason}`}`
    return new ReadFailed({ code: "timeout", detail })
  }
  const { inTime, watch } = yield* makeDeadline(timeout, timedOut)
  const runUntimed: Reads["Service"]["run"] = (level, read, readOptions) =>
    Effect.flatMap(checkRead(level, readOptions), ({ after, stalenessMillis }) => {
      const askedAtMillis = replica.nowMillis()
      return Effect.map(
        gatedRead(replica, { stalenessMillis, after, askedAtMillis }, (servedBy, isFallback) =>
          read(targetOf(servedBy, isFallback))
        ),
        ({ closedMillis, servedBy, value }) => ({
          value,
          servedBy,
          age: ageMillisAt(closedMillis, askedAtMillis) / 1000
        })
      )
    })

  const service = Reads.of({
    run: (level, read, readOptions) => inTime(runUntimed(level, read, readOptions)),
    cache: (cacheOptions) =>
      Effect.flatMap(checkCache(cacheOptions), (limits) =>
        makeReadCache({
          ...limits,
          replica,
          load: (key: Parameters<typeof cacheOptions.load>[0], stalenessMillis) =>
            inTime(
              gatedRead(replica, { stalenessMillis, askedAtMillis: replica.nowMillis() }, (servedBy, isFallback) =>
                cacheOptions.load(key, targetOf(servedBy, isFallback))
              )
            )
        })
      )
  })
  return { service, runUntimed, watch }
})
