/** What every layer of a kind promises to the work that it runs; run each case over a fresh `ShardsWorld`. */
import { broken, type ContractCase, expect } from "@coterie/membership/testing"
import { Context, Deferred, Duration, Effect, Exit, Fiber, Option, Scope, Stream } from "effect"

import { shardOfKey } from "../../src/shards/core/shardOfKey.ts"
import { ShardLease } from "../../src/shards/model/ShardLease.ts"
import type { ShardsService } from "../../src/shards/model/ShardsService.ts"

/** Where the contract starts a process that runs 8 shards. Nobody else runs any there. */
export class ShardsWorld extends Context.Service<
  ShardsWorld,
  {
    /** Starts shards in one process; closing the scope stops it. */
    start(
      run: (shard: number) => Effect.Effect<unknown, unknown, ShardLease | Scope.Scope>
    ): Effect.Effect<ShardsService, never, Scope.Scope>
    /** Lets time pass. */
    advance(duration: Duration.Duration): Effect.Effect<void>
  }
>()("test/ShardsWorld") {}

const step = Duration.millis(100)
/** A minute: more than any start, handover or pause takes. */
const stepsMax = 600

/** Lets time pass until the condition holds. */
const eventually = Effect.fnUntraced(function* (expected: string, condition: () => boolean) {
  const world = yield* ShardsWorld
  for (let count = 0; count < stepsMax; count++) {
    if (condition()) return
    yield* world.advance(step)
  }
  return yield* broken(expected, "none within a minute")
})

/** Lets time pass until the effect has ended. */
const finished = Effect.fnUntraced(function* <A, E>(what: string, effect: Effect.Effect<A, E>) {
  const fiber = yield* Effect.forkChild(effect)
  yield* eventually(`${what} to end`, () => fiber.pollUnsafe() !== undefined)
  return yield* Fiber.join(fiber)
})

const isOwned = (lease: ShardLease["Service"]) => Effect.map(Effect.exit(lease.check), Exit.isSuccess)

export const shardsContract: ReadonlyArray<ContractCase<ShardsWorld>> = [
  {
    name: "runs every shard once, under a lease of its own, and is ready then",
    run: Effect.gen(function* () {
      const leases: Array<ShardLease["Service"]> = []
      const world = yield* ShardsWorld
      const shards = yield* world.start(() =>
        Effect.map(ShardLease, (lease) => {
          leases.push(lease)
        })
      )
      yield* finished("ready", shards.ready)
      yield* eventually("every shard to run", () => leases.length >= shards.count)
      const ran = leases.map(({ shard }) => shard).toSorted((one, other) => one - other)
      const all = Array.from({ length: shards.count }, (_, shard) => shard)
      yield* expect(String(ran) === String(all), "each shard once", ran)
      for (const lease of leases) {
        yield* expect(yield* isOwned(lease), "a lease that holds", lease)
        yield* expect(Duration.isPositive(yield* lease.remaining), "time left", yield* lease.remaining)
      }
      const owned = yield* Stream.runHead(shards.owned)
      yield* expect(String(Option.getOrUndefined(owned)) === String(all), "all shards as owned", owned)
      const owner = yield* shards.ownerOf("room-17")
      const lease = leases.find(({ shard }) => shard === shardOfKey("room-17", shards.count))
      yield* expect(
        owner?.shard === lease?.shard && owner?.token === lease?.token,
        "the owner of the key's shard, with its token",
        owner
      )
      const { owner: explained, reason } = yield* shards.explain(0)
      yield* expect(explained === owner?.owner && reason !== "", "the owner and a reason", explained)
    })
  },
  {
    name: "brings a question to the work of its key's shard, also one that comes before the work can answer",
    run: Effect.gen(function* () {
      const opened = yield* Deferred.make<void>()
      const world = yield* ShardsWorld
      const shards = yield* world.start((shard) =>
        Effect.gen(function* () {
          yield* Deferred.await(opened)
          const lease = yield* ShardLease
          yield* lease.answer(({ key, question }) => Effect.succeed([shard, key, question]))
        })
      )
      yield* finished("ready", shards.ready)
      const call = yield* Effect.forkChild(shards.call("room-17", { say: "hello" }))
      yield* world.advance(step)
      yield* Deferred.succeed(opened, undefined)
      const answer = yield* finished("the call", Fiber.join(call))
      const expected = [shardOfKey("room-17", shards.count), "room-17", { say: "hello" }]
      yield* expect(JSON.stringify(answer) === JSON.stringify(expected), "an answer", answer)
    })
  },
  {
    name: "says that work may have been done when an answer dies, and when there is none in time",
    run: Effect.gen(function* () {
      const world = yield* ShardsWorld
      const shards = yield* world.start(() =>
        Effect.flatMap(ShardLease, (lease) =>
          lease.answer(({ question }) => (question === "die" ? Effect.die("no such room") : Effect.never))
        )
      )
      yield* finished("ready", shards.ready)
      for (const question of ["die", "wait"]) {
        const failure = yield* finished(
          "the call",
          Effect.flip(shards.call("room-17", question, { timeout: "300 millis" }))
        )
        yield* expect(failure.reason === "noAnswer", "noAnswer", failure)
      }
    })
  },
  {
    name: "stops in order: questions under way are answered, then the work is interrupted, and it owns its shard until its finalizers ended",
    run: Effect.gen(function* () {
      const order: Array<string> = []
      const asked = yield* Deferred.make<void>()
      const world = yield* ShardsWorld
      const scope = yield* Scope.make()
      const key = "room-17"
      const work = Effect.gen(function* () {
        const lease = yield* ShardLease
        if (lease.shard !== shardOfKey(key, 8)) return
        yield* Effect.addFinalizer(() =>
          Effect.map(isOwned(lease), (owned) => order.push(owned ? "closed as owner" : "closed too late"))
        )
        yield* lease.answer(() =>
          Deferred.succeed(asked, undefined).pipe(
            Effect.andThen(Effect.sleep("300 millis")),
            Effect.andThen(Effect.sync(() => order.push("answered"))),
            Effect.as("done")
          )
        )
        return yield* Effect.onInterrupt(Effect.never, () => Effect.sync(() => order.push("interrupted")))
      })
      const shards = yield* Effect.provideService(
        world.start(() => work),
        Scope.Scope,
        scope
      )
      yield* finished("ready", shards.ready)
      const call = yield* Effect.forkChild(shards.call(key, null))
      yield* finished("the question to arrive", Deferred.await(asked))
      yield* finished("the process", Scope.close(scope, Exit.void))
      yield* expect(
        order.join() === "answered,interrupted,closed as owner",
        "an answer, an interruption, finalizers",
        order
      )
      yield* expect((yield* Fiber.join(call)) === "done", "the answer", call)
    })
  },
  {
    name: "starts work that fails again, under the same token",
    run: Effect.gen(function* () {
      const tokens: Array<number> = []
      const world = yield* ShardsWorld
      yield* world.start((shard) =>
        Effect.gen(function* () {
          if (shard !== 0) return
          tokens.push((yield* ShardLease).token)
          if (tokens.length < 3) return yield* Effect.fail("the disk is full")
        })
      )
      yield* eventually("a third start", () => tokens.length === 3)
      yield* expect(new Set(tokens).size === 1, "one token", tokens)
    })
  }
]
