/** Counters whose updates are fenced and durable, in one process: on PostgreSQL, and on a SQLite file. */
import { join } from "node:path"

import { EntityStore, ShardFence } from "@coterie/rebalancer"
import { startPostgres } from "@coterie/tools-engines"
import { tempDirectory } from "@coterie/tools-trials/harness/directories"
import { PgClient } from "@effect/sql-pg"
import { SqliteClient } from "@effect/sql-sqlite-node"
import { Effect, Latch, Layer, Redacted, type Scope } from "effect"
import type { SqlClient } from "effect/sql"

import {
  type Alarm,
  insertCounters,
  keysUpTo,
  ownCounters,
  pollCounters,
  storeCounters,
  storedCounters
} from "../../entities/counters.ts"
import { createTables, type Fence, handFence } from "../../entities/handWritten.ts"
import type { Comparison, Feature, Input, Sample } from "../Comparison.ts"
import { timeOften, timeOnce } from "../timing.ts"

type InDatabase<A> = Effect.Effect<A, unknown, EntityStore | Scope.Scope | SqlClient.SqlClient>
type Counters = Effect.Success<ReturnType<typeof storedCounters>>

/** A way to keep counters. `fill` stores some that are 0. */
interface System {
  readonly fill: (name: string, count: number, dueAt?: number) => InDatabase<void>
  readonly start: (name: string, alarm?: Alarm) => InDatabase<Counters>
}

const stored: System = {
  fill: (name, count, dueAt) => storeCounters(name, count, () => dueAt),
  start: storedCounters
}

const own = (fence: Fence): System => ({
  fill: insertCounters,
  start: (name, alarm) => ownCounters(name, fence, alarm)
})

let kinds = 0
const newName = (): string => `counters-${kinds++}`

/** V8 has compiled the path of an update after about this many. */
const warmUpUpdates = 500

const updates = Effect.fnUntraced(function* ({ start }: System) {
  const { add } = yield* start(newName())
  const addAll = (size: number) => Effect.forEach(keysUpTo(size), add, { concurrency: size })
  yield* Effect.replicateEffect(addAll(10), warmUpUpdates / 10)
  return ({ size }: Input) => timeOften(addAll(size))
})

const load = ({ fill, start }: System) =>
  Effect.fnUntraced(function* ({ size }: Input) {
    const name = newName()
    yield* fill(name, size)
    const { get } = yield* start(name)
    // These calls wait until the shards have been claimed.
    yield* Effect.forEach(keysUpTo(100), (key) => get(`other-${key}`), { concurrency: 10 })
    return yield* timeOnce(Effect.forEach(keysUpTo(size), get, { concurrency: 10 }))
  })

const ring = (fill: System["fill"], start: (name: string, alarm: Alarm) => InDatabase<unknown>) =>
  Effect.fnUntraced(function* ({ size }: Input) {
    const name = newName()
    const at = Date.now()
    const haveRung = Latch.makeUnsafe()
    let left = size
    const hasRung = Effect.suspend(() => (--left === 0 ? Effect.asVoid(haveRung.open) : Effect.void))
    yield* fill(name, size, at)
    return yield* timeOnce(Effect.andThen(start(name, { at, hasRung }), haveRung.await))
  })

const open = Effect.fnUntraced(function* (client: Layer.Layer<SqlClient.SqlClient, unknown>) {
  const services = yield* Layer.build(Layer.provideMerge(EntityStore.layerSql, client))
  const inside = <A>(effect: InDatabase<A>) => Effect.provideContext(effect, services)
  yield* inside(createTables)
  return inside
})

/** The same task through both interfaces, and by hand. */
const sides = Effect.fnUntraced(function* (
  sampleOf: (system: System) => Effect.Effect<Sample, unknown, Scope.Scope>
): Effect.fn.Return<Pick<Comparison, "ours" | "peer">, unknown, Scope.Scope> {
  return {
    ours: {
      "Effect: `EntityState`": yield* sampleOf(stored),
      "Effect: `ShardFence`": yield* sampleOf(own(ShardFence))
    },
    peer: { name: "a hand-written fence", sample: yield* sampleOf(own(handFence)) }
  }
})

export const feature: Feature = Effect.gen(function* () {
  const { url } = yield* startPostgres({ extraArguments: ["--fsync=on"] })
  const inPostgres = yield* open(PgClient.layer({ url: Redacted.make(url) }))
  const inSqlite = yield* open(SqliteClient.layer({ filename: join(yield* tempDirectory("stored"), "app.db") }))
  const onPostgres =
    (sample: (input: Input) => InDatabase<number>): Sample =>
    (input) =>
      inPostgres(sample(input))
  return {
    update: {
      task: "time to update N keys at once in PostgreSQL",
      size: 1,
      ...(yield* sides((system) => inPostgres(updates(system))))
    },
    sqlite: {
      task: "time to update N keys at once in SQLite",
      size: 1,
      ...(yield* sides((system) => inSqlite(updates(system))))
    },
    load: {
      task: "time of the first calls to N keys in PostgreSQL, 10 at a time",
      size: 100,
      ours: { "Effect: `EntityState`": onPostgres(load(stored)) },
      peer: { name: "entities that select their own row", sample: onPostgres(load(own(handFence))) }
    },
    alarms: {
      task: "time to start, ring N due alarms, and store their changes in PostgreSQL",
      size: 100,
      ours: {
        "Effect: `EntityState`": onPostgres(ring(stored.fill, stored.start)),
        "Effect: `alarms` with `ShardFence`": onPostgres(ring(insertCounters, own(ShardFence).start))
      },
      peer: {
        name: "a hand-written poll and fence",
        sample: onPostgres(ring(insertCounters, (name, alarm) => pollCounters(name, handFence, alarm)))
      }
    }
  }
})
