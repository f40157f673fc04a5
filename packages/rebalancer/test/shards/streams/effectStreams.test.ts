import { assert, it } from "@effect/vitest"
import { Data, Deferred, Effect, Fiber, Stream } from "effect"

import { ShardLease } from "../../../src/index.ts"
import { bare, BareShards } from "../../support/BareShards.ts"

class Sold extends Data.TaggedError("Sold")<{ readonly price: bigint }> {}

it.live("an Effect stream brings items and a typed failure, and is interrupted when its reader has gone", () =>
  Effect.gen(function* () {
    const interrupted = yield* Deferred.make<void>()
    const open = Stream.ensuring(Stream.never, Deferred.succeed(interrupted, undefined))
    const run = () =>
      bare.stream(({ question }) =>
        Stream.concat(Stream.make(1n, 2n), question === "open" ? open : Stream.fail(new Sold({ price: 2n })))
      )
    yield* Effect.gen(function* () {
      assert.deepStrictEqual(yield* Stream.runCollect(Stream.take(bare.subscribe("lot", "open"), 2)), [1n, 2n])
      yield* Deferred.await(interrupted)
      const failure = yield* Effect.flip(Stream.runDrain(bare.subscribe("lot", "sold")))
      assert.nestedInclude(failure, { outcome: "failed", "error._tag": "Sold", "error.price": 2n })
    }).pipe(Effect.provide(BareShards.layerLocal({ name: "lots", shards: 1, run })))
  })
)

it.live("a handler that waits for `ShardLease.leaving` answers when its shard is drained", () =>
  Effect.gen(function* () {
    const asked = yield* Deferred.make<void>()
    const handle = Effect.as(Effect.andThen(Deferred.succeed(asked, undefined), ShardLease.leaving), "leaving")
    const run = () => ShardLease.use((lease) => lease.answer(() => handle))
    yield* Effect.gen(function* () {
      const shards = yield* BareShards
      const answer = yield* Effect.forkChild(shards.call("lot", null))
      yield* Deferred.await(asked)
      yield* shards.drain
      assert.strictEqual(yield* Fiber.join(answer), "leaving")
    }).pipe(Effect.provide(BareShards.layerLocal({ name: "lots", shards: 1, run })))
  })
)
