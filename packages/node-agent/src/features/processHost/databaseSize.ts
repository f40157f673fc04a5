/** The size of one replica's database: as its engine counts it while it runs, and otherwise the length of its files. */
import { stat } from "node:fs/promises"
import { join } from "node:path"

import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { Effect, Fiber } from "effect"

import type { CountedSize } from "../../engines/EngineHosting.ts"
import { noResponseGraceMillis } from "./core/excess.ts"
import { isAlive } from "./processes.ts"
import type { HostParts, ReplicaHome } from "./replicaHome.ts"

export type DatabaseSize = Effect.Success<ReturnType<typeof databaseSize>>

export const databaseSize = Effect.fnUntraced(function* ({ engine }: HostParts, home: ReplicaHome) {
  const scope = yield* Effect.scope
  let request: Fiber.Fiber<void> | undefined
  /** The latest response, and the version of the files from just before its request. */
  let last: { readonly count: CountedSize; readonly version: string } | undefined
  let taken: typeof last
  const files = Effect.promise(async () => {
    const paths = (engine.backup?.files ?? []).map((file) => join(home.pathOf("data"), file))
    const all = await Promise.all(paths.map((path) => stat(path).catch(() => ({ size: 0, mtimeMs: 0 }))))
    return {
      bytes: all.reduce((sum, { size }) => sum + size, 0),
      version: all.map(({ mtimeMs, size }) => `${size}@${mtimeMs}`).join()
    }
  })
  const count = Effect.gen(function* () {
    const { version } = yield* files
    const counted = engine.countSize && (yield* Effect.timeout(engine.countSize(home.record()), noResponseGraceMillis))
    last = counted && { count: counted, version }
  }).pipe(Effect.catch(() => Effect.sync(() => void (last = undefined))))
  // A busy engine responds only between two statements, so the request stays open while its callers go on.
  const ask = Effect.gen(function* () {
    if (request === undefined || request.pollUnsafe() !== undefined) request = yield* Effect.forkIn(count, scope)
    yield* Effect.timeoutOption(Fiber.await(request), "500 millis")
  })
  // Each step of a move lists the replicas, and a count costs etcd all of its metrics.
  const { get: askSparingly } = yield* makeSteadyCache(ask, "5 seconds")
  return {
    fileBytes: Effect.map(files, ({ bytes }) => bytes),
    /** Asks the engine. Undefined unless it has responded since the last call. */
    nextCount: Effect.map(ask, () => (last === taken ? undefined : (taken = last)?.count)),
    /** It asks the engine only if the files have changed, and at most every 5 s. */
    bytes: Effect.gen(function* () {
      const { bytes, version } = yield* files
      if (engine.countSize === undefined || !(yield* isAlive(home.record().process))) return bytes
      if (last?.version !== version || last.count.log === undefined) yield* askSparingly
      return last?.count.bytes ?? bytes
    })
  }
})
