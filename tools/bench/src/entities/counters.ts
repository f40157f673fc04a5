/** Counters as entities in one process, with their state in the `EntityStore` or in the user's own table. */
import { EntityState, EntityStore, ShardKind, shardOfKey } from "@coterie/rebalancer"
import { Array as Arr, Context, Effect, Layer, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { SqlClient } from "effect/sql"

import { dueCounters, type Fence, openCounter } from "./handWritten.ts"

export const shards = 30

const rpcs = RpcGroup.make(Rpc.make("Add"), Rpc.make("Get", { success: Schema.Int }))
const Counter = Schema.Struct({ count: Schema.Int })

const kindOf = (name: string) => ShardKind.make({ name, shards, rpcs })
type Kind = ReturnType<typeof kindOf>

const start = <E, R>(kind: Kind, layer: Layer.Layer<Effect.Services<Kind>, E, R>) =>
  Effect.map(Layer.build(layer), (services) => {
    const clientOf = (key: string) => Context.get(services, kind).client(key, { timeout: "1 minute" })
    return { add: (key: string) => clientOf(key).Add(), get: (key: string) => clientOf(key).Get() }
  })

/** A counter that is still 0 has this deadline. Its alarm adds 1, and then runs `hasRung`. */
export interface Alarm {
  readonly at: number
  readonly hasRung: Effect.Effect<void>
}

const handlersOf = <R>(add: Effect.Effect<void, never, R>, count: () => number, alarm: Alarm | undefined) => ({
  Add: () => add,
  Get: () => Effect.sync(count),
  alarmAt: () => (count() === 0 ? alarm?.at : undefined),
  alarm: () => Effect.andThen(add, alarm?.hasRung ?? Effect.void)
})

export const storedCounters = (name: string, alarm?: Alarm) => {
  const kind = kindOf(name)
  const counter = () =>
    Effect.map(EntityState.open(Counter, { count: 0 }), (state) =>
      handlersOf(
        state.update(({ count }) => ({ count: count + 1 })),
        () => state.current.count,
        alarm
      )
    )
  return start(kind, kind.layerLocal({ run: () => kind.entities(counter) }))
}

export const ownCounters = (name: string, fence: Fence, alarm?: Alarm) => {
  const kind = kindOf(name)
  const counter = (key: string) =>
    Effect.map(openCounter(key, fence), ({ add, count }) => handlersOf(add, count, alarm))
  const run = () => Effect.andThen(fence.claim, kind.entities(counter, { alarms: dueCounters }))
  return start(kind, kind.layerLocal({ run }))
}

/** Without entities: each shard polls its own table once, and rings what is due. */
export const pollCounters = (name: string, fence: Fence, { at, hasRung }: Alarm) => {
  const ring = ({ key }: { readonly key: string }) =>
    Effect.flatMap(openCounter(key, fence), ({ add }) => Effect.andThen(add, hasRung))
  const poll = Effect.flatMap(dueCounters(new Date(at)), (due) => Effect.forEach(due, ring, { concurrency: 4 }))
  const run = () => Effect.all([fence.claim, poll, Effect.never], { discard: true })
  return Layer.build(ShardKind.make({ name, shards }).layerLocal({ run }))
}

export const keysUpTo = (count: number): Arr.NonEmptyReadonlyArray<string> => Arr.makeBy(count, (index) => `k${index}`)

/** Puts counters of 0 into the `EntityStore`. */
export const storeCounters = Effect.fnUntraced(function* (
  kind: string,
  count: number,
  alarmAt: (index: number) => number | undefined
) {
  const store = yield* EntityStore
  const owners = yield* Effect.forEach(Array.from({ length: shards }).keys(), (shard) => {
    const owner = { kind, shard, shards, token: 1, cluster: undefined }
    return Effect.map(store.claim(owner), (epoch) => ({ owner, epoch }))
  })
  const put = (key: string, index: number) => {
    const row = { state: '{"count":0}', version: 1, alarmAt: alarmAt(index) }
    const claim = owners[shardOfKey(key, shards)]
    return claim === undefined ? Effect.void : store.write({ ...claim, key, expected: 0, row })
  }
  yield* Effect.forEach(keysUpTo(count), put, { concurrency: 512, discard: true })
})

/** Puts counters of 0 into the user's own table. */
export const insertCounters = Effect.fnUntraced(function* (kind: string, count: number, dueAt: number | undefined) {
  const sql = yield* SqlClient.SqlClient
  const rowOf = (key: string) => ({
    kind,
    key,
    version: 1,
    count: 0,
    shard: shardOfKey(key, shards),
    due_at: dueAt ?? null
  })
  yield* sql`INSERT INTO counters ${sql.insert(Arr.map(keysUpTo(count), rowOf))}`
})
