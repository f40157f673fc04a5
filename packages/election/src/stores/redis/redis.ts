/**
 * `LeaseStore` in Redis 7 or Valkey: a single server, Sentinel or Cluster. It needs the package `ioredis`, which you
 * install separately.
 *
 * A lease is a hash that never expires. Epochs are about 1.8e12, because they follow the server's clock. The store
 * remembers what it has read: if the server loses a lease, the store waits for that lease to expire and restores the
 * notes. The rules are in `core/redisLease.ts`.
 */
import { monotonicMillis } from "@coterie/membership"
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { checkOptions, duration, timeProblem } from "@coterie/membership/internal/options"
import { Duration, Effect, Fiber, Layer, Redacted, Schema } from "effect"

import { atEndOfTurn } from "../batched.ts"
import { LeaseStore, type LeaseStoreError, type TakeOver } from "../LeaseStore.ts"
import { makeStoreCall } from "../storeCall.ts"
import { forgottenLeadsMillis, type RedisMemory, remember } from "./core/redisLease.ts"
import { makeConnect } from "./redisConnections.ts"
import { makeRedisPrimary } from "./redisPrimary.ts"
import type { Notes, ScriptReply } from "./redisScript.ts"
import { readRedisUrl } from "./redisUrl.ts"

/** Options of the store in `@coterie/election/store/redis`. */
const RedisLeaseOptions = Schema.Struct({
  /**
   * `redis://user:password@host:6379/0`, or `rediss://` for TLS. More nodes of a Cluster may follow after commas. With
   * `?sentinel=NAME`, the hosts are Sentinels.
   */
  url: Schema.RedactedFromValue(Schema.NonEmptyString),
  /**
   * The timeout of a call to the store, including the time to connect. The first replica gets a quarter of it to
   * acknowledge a write. Default 2 s.
   */
  timeout: duration("2 seconds")
}).check(Schema.makeFilter((options) => timeProblem(options)))

/**
 * Keeps leases in Redis or Valkey. An invalid option is a defect (`OptionInvalid`), and so is a missing `ioredis`. The
 * layer starts even if the server is down.
 */
export const layerRedis = (options: (typeof RedisLeaseOptions)["~type.make.in"]): Layer.Layer<LeaseStore> =>
  Layer.effect(LeaseStore, Effect.flatMap(checkOptions("store/redis", RedisLeaseOptions, options), make))

const make = Effect.fnUntraced(function* (options: typeof RedisLeaseOptions.Type) {
  const { call, memoryOf, read } = yield* makeCalls(options)

  const waitMillisOf = (name: string, { cover, ttlMillis }: Pick<TakeOver, "cover" | "ttlMillis">) =>
    Effect.map(monotonicMillis, (nowMillis) => {
      const memory = memoryOf(name)
      return memory === undefined ? 0 : Math.ceil(forgottenLeadsMillis(memory, ttlMillis, nowMillis, cover))
    })

  const takeOver = Effect.fnUntraced(function* (name: string, claim: TakeOver) {
    const { epochMin, from, holder, ttlMillis } = claim
    if (memoryOf(name) === undefined) yield* read(name, "read")
    const memory = memoryOf(name)
    if (memory === undefined) return undefined
    const waitMillis = yield* waitMillisOf(name, claim)
    if (waitMillis > 0) {
      // `runShards` keeps records in the form of leases of 1 ms, and nobody leads by those.
      if (ttlMillis > 1) yield* Effect.logWarning(waitsOut, { name, waitMillis }).pipe(logSeldom(`redis: ${name}`))
      return undefined
    }
    const expected = [from?.epoch ?? "", from?.seq ?? "", memory.reading.server]
    const epoch = Math.max(epochMin, (memory.latest?.epoch ?? 0) + 1)
    const { isDone, lease } = yield* call(name, "takeOver", [...expected, holder, ttlMillis, epoch])
    return isDone ? lease?.epoch : undefined
  })
  const change: (...given: Parameters<typeof call>) => Effect.Effect<boolean, LeaseStoreError> = (...given) =>
    Effect.map(call(...given), ({ isDone }) => isDone)

  return LeaseStore.of({
    system: "redis",
    read: (name) => Effect.map(read(name, "read"), ({ lease }) => lease),
    takeOver,
    waitMillis: waitMillisOf,
    renew: (name, by) => change(name, "renew", [by.holder, by.epoch]),
    release: (name, by) => change(name, "release", [by.holder, by.epoch]),
    notes: {
      read: (name, note) =>
        Effect.map(read(name, "readNote"), ({ notes: { byName } }) =>
          Object.hasOwn(byName, note) ? byName[note] : undefined
        ),
      write: (name, note, { by, from, text }) => change(name, "writeNote", [by.holder, by.epoch, note, from, text])
    },
    keepsReleased: true,
    mayLoseWrites: true
  })
})

const waitsOut =
  "the server has lost the lease, restarted or failed over; this process waits until an earlier leader must have stopped"

/** What this process remembers of one lease. */
interface Remembered extends RedisMemory {
  /** The newest notes that were ever read. */
  readonly notes: Notes
  readonly areNotesLost: boolean
}

const noNotes: Notes = { atMillis: 0, byName: {} }

/** Runs the script, remembers what it read, and reports a change only once it counts. */
const makeCalls = Effect.fnUntraced(function* ({ timeout, url }: typeof RedisLeaseOptions.Type) {
  const place = readRedisUrl(Redacted.value(url).trim())
  const timeoutMillis = Math.ceil(Duration.toMillis(timeout))
  const connections = yield* makeConnect(place, timeoutMillis)
  const run = makeRedisPrimary(place, connections, timeoutMillis)
  const during = makeStoreCall("redis", timeout)
  const memories = new Map<string, Remembered>()

  const send = Effect.fnUntraced(function* (
    name: string,
    operation: LeaseStoreError["operation"],
    own: ReadonlyArray<string | number>
  ) {
    const { areNotesLost = false, notes: known = noNotes } = memories.get(name) ?? {}
    const isRead = operation === "read" || operation === "readNote"
    const lost = areNotesLost && !isRead ? JSON.stringify(known.byName) : ""
    const words = [isRead ? "read" : operation, known.atMillis, lost, ...own]
    const { confirm, reply } = yield* run({ key: `${place.prefix}${name}`, words, known })
    const nowMillis = yield* monotonicMillis
    const before = memories.get(name)
    const notes = before !== undefined && before.notes.atMillis > reply.notes.atMillis ? before.notes : reply.notes
    memories.set(name, {
      ...remember(before, reply, nowMillis),
      notes,
      areNotesLost: notes !== reply.notes
    })
    if (reply.isDone) yield* confirm
    return reply
  })
  const call = (name: string, operation: LeaseStoreError["operation"], own: ReadonlyArray<string | number> = []) =>
    during(operation)(send(name, operation, own))

  // One script returns a lease with all its notes. A read that has left may be stale, so only those of one turn share it.
  const unsent = new Map<string, Fiber.Fiber<ScriptReply, LeaseStoreError>>()
  const read = Effect.fnUntraced(function* (name: string, operation: "read" | "readNote") {
    const context = yield* Effect.context()
    let reading = unsent.get(name)
    if (reading === undefined) {
      reading = Effect.runForkWith(context)(call(name, operation))
      unsent.set(name, reading)
      atEndOfTurn(() => unsent.delete(name))
    }
    return yield* Fiber.join(reading)
  })
  return { call, read, memoryOf: (name: string): RedisMemory | undefined => memories.get(name) }
})
