/** `EntityRecords` in memory. Like a server, it finishes a write whose sender has stopped. */
import { checkOptions } from "@coterie/membership/internal/options"
import { Effect, Fiber, FiberSet, Order } from "effect"

import { shardOfKey } from "../core/shardOfKey.ts"
import type { ShardLost } from "../model/ShardLease.ts"
import { type EntityFaults, type WriteFault, WriteFaultOptions } from "./EntityFaults.ts"
import {
  type Deadline,
  type EntityRecords,
  type EntityRow,
  EntityStoreFailed,
  type Ownership,
  pauseMillisMax,
  type RowWrite,
  type WriteResult
} from "./EntityRecords.ts"
import { lost, otherCluster } from "./refusals.ts"

interface Kind {
  shards: number
  cluster: string | undefined
  readonly fences: Map<number, { readonly token: number; readonly epoch: number }>
  readonly rows: Map<string, EntityRow>
  /** The deadlines by shard and key. */
  readonly deadlines: Map<number, Map<string, number>>
  /** The effects that run inside `fenced`, with their shards. */
  readonly transactions: Map<Fiber.Fiber<unknown, unknown>, number>
}

const byTime: Order.Order<Deadline> = Order.Struct({ at: Order.Number, key: Order.String })

const setDeadline = ({ deadlines, shards }: Kind, key: string, at: number | undefined): void => {
  const own = deadlines.getOrInsertComputed(shardOfKey(key, shards), () => new Map())
  if (at === undefined) own.delete(key)
  else own.set(key, at)
}

const apply = (kind: Kind, { epoch, expected, key, owner, row }: RowWrite): WriteResult => {
  const fence = kind.fences.get(owner.shard)
  if (fence?.token !== owner.token || fence.epoch !== (epoch ?? fence.epoch)) return "fenced"
  if ((kind.rows.get(key)?.version ?? 0) !== expected) return "conflict"
  if (row === undefined) kind.rows.delete(key)
  else kind.rows.set(key, row)
  setDeadline(kind, key, row?.alarmAt)
  return "stored"
}

const claim = Effect.fnUntraced(function* (kind: Kind, owner: Ownership) {
  const { cluster, shard, shards, token } = owner
  if (cluster !== undefined && (kind.cluster ??= cluster) !== cluster)
    return yield* otherCluster(owner.kind, kind.cluster, "give each cluster a store of its own")
  const isResharding = kind.shards !== shards
  const affected = isResharding ? [shard, ...kind.fences.keys()] : [shard]
  if (affected.some((one) => (kind.fences.get(one)?.token ?? 0) > token)) return yield* lost(owner)
  const epoch = (kind.fences.get(shard)?.epoch ?? 0) + 1
  for (const one of affected) kind.fences.set(one, { token: 0, epoch: kind.fences.get(one)?.epoch ?? 0 })
  kind.fences.set(shard, { token, epoch })
  if (isResharding) {
    kind.shards = shards
    kind.deadlines.clear()
    for (const [key, { alarmAt }] of kind.rows) setDeadline(kind, key, alarmAt)
  }
  const open = [...kind.transactions].flatMap(([fiber, one]) => (isResharding || one === shard ? [fiber] : []))
  if (open.length > 0) yield* Effect.timeoutOption(Fiber.awaitAll(open), pauseMillisMax)
  for (const fiber of open)
    if (fiber.pollUnsafe() === undefined && kind.transactions.delete(fiber)) fiber.interruptUnsafe()
  return epoch
})

/** Nothing is rolled back. An effect that keeps a claim waiting for too long is interrupted instead. */
const fenced = Effect.fnUntraced(function* <A, E, R>(kind: Kind, owner: Ownership, effect: Effect.Effect<A, E, R>) {
  const guarded = Effect.withFiber((fiber) => {
    if (kind.fences.get(owner.shard)?.token !== owner.token) return Effect.interrupt
    kind.transactions.set(fiber, owner.shard)
    return effect
  })
  const fiber = yield* Effect.forkChild(guarded, { startImmediately: true })
  return yield* Fiber.await(fiber).pipe(
    Effect.flatMap((exit): Effect.Effect<A, E | ShardLost> => (kind.transactions.has(fiber) ? exit : lost(owner))),
    Effect.ensuring(Effect.map(Fiber.interrupt(fiber), () => kind.transactions.delete(fiber)))
  )
})

const failures = {
  refused: () => new EntityStoreFailed({ detail: "the test has refused the write", mayBeStored: false }),
  lost: () => new EntityStoreFailed({ detail: "the test has broken the connection", mayBeStored: true })
}

const check = (fault: WriteFault) => checkOptions("EntityFaults", WriteFaultOptions, fault)

export const makeMemoryRecords = Effect.gen(function* () {
  const atServer = yield* FiberSet.makeRuntime()
  const kinds = new Map<string, Kind>()
  const kindOf = ({ kind, shards }: Ownership): Kind =>
    kinds.getOrInsertComputed(kind, () => ({
      shards,
      cluster: undefined,
      fences: new Map(),
      rows: new Map(),
      deadlines: new Map(),
      transactions: new Map()
    }))
  const next: Array<WriteFault> = []
  let choose: Parameters<EntityFaults["Service"]["everyWrite"]>[0] | undefined

  const records: EntityRecords = {
    claim: (owner) => claim(kindOf(owner), owner),
    read: (kind, key) => Effect.sync(() => kinds.get(kind)?.rows.get(key)),
    write: Effect.fnUntraced(function* (write) {
      const fault = next.shift() ?? choose?.({ kind: write.owner.kind, key: write.key })
      const arrive = Effect.sync(() => apply(kindOf(write.owner), write))
      if (fault === undefined) return yield* arrive
      const { delay, failure } = yield* check(fault)
      const outcome = failure === "refused" ? Effect.fail(failures.refused()) : arrive
      const sent = atServer(delay === undefined ? outcome : Effect.delay(outcome, delay))
      return yield* failure === "lost" ? failures.lost() : Fiber.join(sent)
    }),
    deadlines: (owner, { after, limit, until }) =>
      Effect.sync(() =>
        Array.from(kindOf(owner).deadlines.get(owner.shard) ?? [], ([key, at]) => ({ key, at }))
          .filter((deadline) => deadline.at <= until && (after === undefined || byTime(deadline, after) > 0))
          .toSorted(byTime)
          .slice(0, limit)
      ),
    fenced: (owner, effect) => fenced(kindOf(owner), owner, effect),
    transaction: Effect.undefined
  }
  const faults: EntityFaults["Service"] = {
    nextWrite: (fault) => Effect.map(check(fault), () => void next.push(fault)),
    everyWrite: (given) => Effect.sync(() => void (choose = given))
  }
  return { records, faults }
})
