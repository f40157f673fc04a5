/** Alarms under seeded calls, deploys, crashes, partitions and pauses, on a slow database with a fence. */
// @effect-diagnostics effectFnImplicitAny:off missingEffectContext:off
import { TestCluster } from "@coterie/election/testing"
import { assert, it } from "@effect/vitest"
import { Clock, Duration, Effect, Logger, Random, Schedule, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"

import { ShardKind, ShardLease } from "../../../src/index.ts"
import { withoutRealTime } from "../../support/withoutRealTime.ts"

const Timers = ShardKind.make({
  name: "timers",
  shards: 6,
  rpcs: RpcGroup.make(Rpc.make("Set", { payload: { inMillis: Schema.optional(Schema.Int) } }))
})
const nodes = ["a", "b", "c"]
const keys = Array.from({ length: 150 }, (_, index) => `k${index}`)
const pick = (items) => Effect.map(Random.nextIntBetween(0, items.length - 1), (index) => items[index])

/** A statement that was sent is not taken back, and its reply takes time too. */
const statement = (body) => {
  const travel = Effect.flatMap(Random.nextBetween(0, 20), Effect.sleep)
  return Effect.uninterruptible(travel.pipe(Effect.andThen(Effect.sync(body)), Effect.tap(travel)))
}

const makeWorld = () => {
  const stored = new Map()
  const fences = new Map()
  const rings = []
  const timer = Effect.fnUntraced(function* (key) {
    const lease = yield* ShardLease
    let at = yield* statement(() => stored.get(key))
    const save = (next) =>
      statement(() => {
        if (fences.get(lease.shard) !== lease.token) throw new Error("the shard has a newer owner")
        stored.set(key, next)
      }).pipe(Effect.map(() => void (at = next)))
    return Timers.of({
      Set: ({ inMillis }) =>
        Effect.flatMap(Clock.currentTimeMillis, (now) => save(inMillis === undefined ? undefined : now + inMillis)),
      alarmAt: () => at,
      alarm: Effect.fnUntraced(function* () {
        const hasLease = !Duration.isZero(yield* lease.remaining) && fences.get(lease.shard) === lease.token
        rings.push({ key, hasLease, lateMillis: (yield* Clock.currentTimeMillis) - stored.get(key) })
        yield* save(undefined)
      })
    })
  })
  const alarms = (until) =>
    statement(() => [...stored].filter(([, at]) => at <= until).map(([key, at]) => ({ key, at })))
  const run = Effect.fnUntraced(function* (shard) {
    const { token } = yield* ShardLease
    yield* statement(() => fences.set(shard, Math.max(token, fences.get(shard) ?? 0)))
    yield* Timers.entities(timer, { alarms, idle: "3 seconds" })
  })
  return { stored, rings, layer: () => Timers.layer({ run }) }
}

const faults = {
  crash: ["crash", "start"],
  pause: ["pause", "resume"],
  deploy: ["stop", "start"]
}

withoutRealTime()

const seeds = process.env["COTERIE_TIER"] === "nightly" ? 10 : 2
const histories = Array.from({ length: seeds }, (_, index) => [index + 1, index % 5 === 0 ? "no" : "all"])

it.effect.each(histories)("every alarm that is due rings, in time and at the owner (run %i, %s faults)", ([, which]) =>
  Effect.gen(function* () {
    const { layer, rings, stored } = makeWorld()
    const cluster = yield* TestCluster.make({ layer, seed: yield* Random.nextInt })
    yield* cluster.run(
      "a",
      Timers.use(({ ready }) => ready)
    )
    const calls = { areOver: false }
    const set = Effect.gen(function* () {
      const inMillis = yield* pick([
        undefined,
        1,
        30,
        ...(yield* Effect.replicateEffect(Random.nextIntBetween(1, 30_000), 5))
      ])
      yield* Effect.ignore(Timers.client(yield* pick(keys), { timeout: "15 seconds" }).Set({ inMillis }))
    })
    const load = Effect.repeat(Effect.forkScoped(set), {
      schedule: Schedule.spaced(300),
      while: () => !calls.areOver
    })
    const startLoad = (node) => cluster.run(node, Effect.forkScoped(load))
    yield* Effect.forEach(nodes, startLoad)

    const all = which === "no" ? [] : ["crash", "partition", "deploy", "pause", "pause"]
    for (const fault of yield* Random.shuffle(all))
      for (const node of fault === "deploy" ? nodes : [yield* pick(nodes)]) {
        yield* cluster.advance(yield* Random.nextBetween(1000, 9000))
        const [begin, end] = faults[fault] ?? []
        yield* begin === undefined ? cluster.partition([node]) : cluster[begin](node)
        if (fault !== "deploy") yield* cluster.advance(yield* Random.nextBetween(500, 20_000))
        yield* end === undefined ? cluster.heal : cluster[end](node)
        if (end === "start") yield* startLoad(node)
      }
    if (which === "no") yield* cluster.advance("40 seconds")
    calls.areOver = true
    yield* cluster.advance("50 seconds")

    assert.isAbove(rings.length, 100)
    assert.isEmpty(
      [...stored].filter(([, at]) => at !== undefined),
      "alarms that have not rung"
    )
    assert.isEmpty(
      rings.filter(({ hasLease }) => !hasLease),
      "alarms without the lease"
    )
    assert.isEmpty(
      rings.filter(({ lateMillis }) => !(lateMillis >= 0)),
      "alarms that were not due"
    )
    if (which === "no")
      assert.isEmpty(
        rings.filter(({ lateMillis }) => lateMillis > 1000),
        "late alarms"
      )
  }).pipe(Effect.scoped, Effect.provide(Logger.layer([])))
)
