import { Election } from "@coterie/election"
import { TestCluster, type TestNodeServices } from "@coterie/election/testing"
import { HeartbeatMembership } from "@coterie/membership"
import { makeMemoryNetwork } from "@coterie/membership/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, Deferred, Effect, Exit, Layer, Scope } from "effect"
import { TestClock } from "effect/testing"

import { ShardKind, ShardLease, type ShardsOf } from "../src/index.ts"
import { finish } from "./support/shardProcesses.ts"
import { shardsContract, ShardsWorld } from "./support/shardsContract.ts"

class Place extends Context.Service<Place, string>()("test/Place") {}

const Rooms = ShardKind.make({ name: "rooms", shards: 8 })

/** Time passes while a process stops. */
const shardsOf = Effect.fnUntraced(function* (layer: Layer.Layer<ShardsOf<"rooms">>) {
  const scope = yield* Scope.make()
  yield* Effect.addFinalizer(() => finish(Scope.close(scope, Exit.void)))
  return yield* Effect.provide(Rooms, yield* Scope.provide(Layer.build(layer), scope))
})

const worlds = {
  "a kind's layerLocal": Layer.succeed(ShardsWorld, {
    start: (run) => shardsOf(Rooms.layerLocal({ run })),
    advance: TestClock.adjust
  }),
  "a kind's layer": Layer.effect(
    ShardsWorld,
    Effect.gen(function* () {
      // Only a runs shards.
      const cluster = yield* TestCluster.make({ membership: "heartbeats", layer: () => Layer.empty })
      const services = Layer.succeedContext(yield* cluster.run("a", Effect.context<TestNodeServices>()))
      return {
        start: (run) => shardsOf(Rooms.layer({ run }).pipe(Layer.provide(services))),
        advance: TestClock.adjust
      }
    })
  )
}

describe.each(Object.entries(worlds))("%s", (_, world) => {
  for (const { name, run } of shardsContract) it.effect(name, () => Effect.provide(run, world))
})

describe("a kind's layer", () => {
  it.effect("is refused where an election could have two leaders", () =>
    Effect.gen(function* () {
      const network = yield* makeMemoryNetwork
      const ground = Layer.mock(Election, { self: "a", termsFence: false }).pipe(
        Layer.provideMerge(HeartbeatMembership.layer({ cluster: "test", self: "a", peers: [] })),
        Layer.provide(network.layer("a"))
      )
      const built = yield* Effect.exit(Layer.build(Layer.provide(Rooms.layer(), ground)))
      assert.include(String(built), "without them, a shard could run in two processes")
    })
  )
})

describe("the work of a shard", () => {
  it.effect("has a scope of its own, beside the services that the layer is given", () =>
    Effect.gen(function* () {
      const bothRun = yield* Deferred.make<void>()
      let running = 0
      const ended: Array<string> = []
      const work = Effect.gen(function* () {
        const place = yield* Place
        const { shard } = yield* ShardLease
        yield* Effect.addFinalizer(() => Effect.sync(() => ended.push(`${place} ${shard}`)))
        if (++running === 2) yield* Deferred.succeed(bothRun, undefined)
      })
      // Nothing but the place is left to provide.
      const Two = ShardKind.make({ name: "rooms", shards: 2 })
      const layer: Layer.Layer<ShardsOf<"rooms">, never, Place> = Two.layerLocal({ run: () => work })
      const shards = yield* Effect.provide(Two, yield* Layer.build(layer))
      yield* Deferred.await(bothRun)
      yield* shards.drain
      assert.deepStrictEqual(ended, ["here 0", "here 1"])
    }).pipe(Effect.provideService(Place, "here"))
  )
})
