/** Reads at a nearby replica for programs that do not use Effect. They need no agent. */
import type { ReadLevel } from "@coterie/election"
import { assertKnown } from "@coterie/membership/internal/options"
import { checkLogger, layerLogger, type LoggerOption } from "@coterie/membership/internal/programLogger"
import { Cause, Data, Effect, Exit, Scope } from "effect"

import { makeReads, type ReadResult } from "./Reads.ts"
import { type CacheLimits, checkCache, type ReadOptions } from "./reads/checkRead.ts"
import type { ReadTarget } from "./reads/openEngine.ts"
import { ReadFailed } from "./reads/ReadFailed.ts"
import { ReadsOptions, type ReadsOptionsInput } from "./reads/ReadsOptions.ts"

/**
 * These options say which replica to read from, and how to reach it. `Reads.layer` takes the same options, except
 * `logger`.
 */
type OpenReadsOptions = ReadsOptionsInput & LoggerOption

/** `run` passes this to your function, to say where and how to read. */
export interface AbortableTarget extends ReadTarget {
  /** Aborted when the read times out, or when its other run has ended first. */
  readonly signal: AbortSignal
}

/** These options say how fresh and how large a cache is, and how it is filled. */
interface CacheOptions<Key, A> extends CacheLimits {
  /** Reads the value of one key, as `load(key, target)`. The value must depend only on the key and the database. */
  readonly load: (key: Key, target: AbortableTarget) => Promise<A> | A
}

/**
 * A cache of `openReads`, whose values are never older than its bound. Objects and arrays as keys are compared by
 * value.
 */
export interface OpenCache<Key, A> {
  /**
   * The cached value, or a newly loaded one. Concurrent calls share a load. Failures are not cached. All callers get
   * the same value, so don't change it.
   */
  readonly get: (key: Key) => Promise<A>
  /**
   * Drops the entry and any load in progress, and makes the next load strong. Call it after your write. It acts in this
   * process only.
   */
  readonly invalidate: (key: Key) => void
}

/** `openReads` returns this handle, through which a program reads at one replica. */
export interface OpenReads extends AsyncDisposable {
  /**
   * Runs `read` against the replica if the level allows, and otherwise as a strong read. `read` may run twice, so it
   * must only read. Rejects with what `read` throws, or with `ReadFailed`.
   */
  readonly run: <A>(
    level: ReadLevel,
    read: (target: AbortableTarget) => Promise<A> | A,
    options?: ReadOptions
  ) => Promise<ReadResult<A>>
  /**
   * Makes a cache whose values keep the level's bound. `load` runs like the `read` of `run`. Throws `OptionInvalid` for
   * an invalid option.
   */
  readonly cache: <Key, A>(options: CacheOptions<Key, A>) => OpenCache<Key, A>
  /**
   * Stops the rounds and closes their connections, so that the process can end. Reads in progress finish, and later
   * ones are rejected.
   */
  readonly close: () => Promise<void>
}

/**
 * Opens bounded reads at the replica of rqlite or etcd that `store` names. Rejects with `OptionInvalid` for an invalid
 * option. It does not wait for the store: until the first round has ended, bounded reads are strong.
 *
 * @example
 *   import { openReads } from "@coterie/locality"
 *
 *   const reads = await openReads({ store: "rqlite:http://127.0.0.1:4001" })
 *   const { servedBy, value } = await reads.run("bounded_staleness:2", async ({ level, signal, url }) => {
 *     const response = await fetch(`${url}/db/query?level=${level}&q=SELECT+1`, { signal })
 *     return response.text()
 *   })
 *   console.log(value, servedBy)
 *   await reads.close()
 */
export const openReads = async ({ logger, ...options }: OpenReadsOptions): Promise<OpenReads> => {
  assertKnown("reads", [...Object.keys(ReadsOptions.fields), "logger"], options)
  checkLogger("reads", logger)
  const scope = Scope.makeUnsafe()
  const { runUntimed, service, watch } = await makeReads(options).pipe(
    Scope.provide(scope),
    Effect.provide(layerLogger(logger)),
    Effect.runPromise
  )
  let isClosed = false
  const settle = <A>(start: (onExit: (exit: Exit.Exit<A, ReadFailed | Thrown>) => void) => void) =>
    new Promise<A>((resolve, reject) => {
      if (isClosed) throw new ReadFailed({ code: "closed", detail: "these reads were closed" })
      start((exit) => (Exit.isSuccess(exit) ? resolve(exit.value) : reject(thrownIn(exit.cause))))
    })
  const close = () => {
    isClosed = true
    return Effect.runPromise(Scope.close(scope, Exit.void))
  }
  return {
    run: (level, read, readOptions) =>
      settle((onExit) => watch(Effect.runFork(runUntimed(level, (target) => call(read, target), readOptions)), onExit)),
    cache: <Key, A>(given: CacheOptions<Key, A>): OpenCache<Key, A> => {
      const load = (key: Key, target: ReadTarget) => call((abortable) => given.load(key, abortable), target)
      // Here too, because the service sees only the wrapper of `load`.
      Effect.runSync(checkCache(given))
      const cache = Effect.runSync(service.cache({ ...given, load }))
      return {
        get: (key) => settle((onExit) => Effect.runFork(cache.get(key)).addObserver(onExit)),
        invalidate: (key) => Effect.runSync(cache.invalidate(key))
      }
    },
    close,
    [Symbol.asyncDispose]: close
  }
}

/** What the program's own function threw. */
class Thrown extends Data.TaggedError("Thrown")<{ readonly cause: unknown }> {}

/** Runs the program's function. `signal` is a getter, because Node only creates it at its first use. */
const call = <A>(read: (target: AbortableTarget) => Promise<A> | A, { level, serializable, url }: ReadTarget) =>
  Effect.callback<A, Thrown>((resume) => {
    const controller = new AbortController()
    const target = {
      url,
      level,
      serializable,
      get signal() {
        return controller.signal
      }
    }
    new Promise<A>((resolve) => resolve(read(target))).then(
      (value) => resume(Effect.succeed(value)),
      (cause: unknown) => resume(Effect.fail(new Thrown({ cause })))
    )
    return Effect.sync(() => controller.abort())
  })

const thrownIn = (cause: Cause.Cause<unknown>): unknown => {
  const error = Cause.squash(cause)
  return error instanceof Thrown ? error.cause : error
}
