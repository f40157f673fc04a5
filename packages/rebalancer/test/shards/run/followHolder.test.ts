import { Election } from "@coterie/election"
import { Membership } from "@coterie/membership"
import { assert, it } from "@effect/vitest"
import { Duration, Effect, Latch, Stream, SubscriptionRef } from "effect"
import { TestClock } from "effect/testing"

import { followHolder } from "../../../src/shards/run/followHolder.ts"
import { givenSecret } from "../../../src/shards/run/storeSecret.ts"

it.effect("joins the coordinator only with the secret, without which both would warn of an unknown key", () =>
  Effect.gen(function* () {
    const known = yield* Latch.make()
    const reading = yield* Latch.make()
    const joined: Array<string> = []
    const secret = {
      currentKey: () => undefined,
      refresh: Effect.andThen(reading.open, known.await),
      known: known.await
    }
    const changes = Stream.concat(Stream.make({ leader: "a@127.0.0.1:1", term: 1 }), Stream.never)
    yield* followHolder({ self: "b", name: "rooms", lease: Duration.seconds(4), secret, knock: () => {} }).pipe(
      Effect.provideService(Election, { self: "b@127.0.0.1:2", changes } as never),
      Effect.provideService(Membership, {
        members: Effect.succeed([]),
        join: (seeds: Array<string>) => Effect.sync(() => joined.push(...seeds)),
        leave: Effect.void
      } as never)
    )
    yield* reading.await
    yield* TestClock.adjust("1 second")
    assert.isEmpty(joined)
    yield* known.open
    yield* TestClock.adjust("1 second")
    assert.include(joined, "127.0.0.1:1")
  })
)

it.effect.each([
  ["at another port", "a@127.0.0.1:3", ["127.0.0.1:3"]],
  ["at the same port", "a@127.0.0.1:1", ["127.0.0.1:1"]]
])("joins a coordinator that has restarted %s, while its predecessor still counts as alive", ([, leader, expected]) =>
  Effect.gen(function* () {
    const joined = new Set()
    const leadership = yield* SubscriptionRef.make({ leader: "a@127.0.0.1:1", term: 1 })
    const changes = SubscriptionRef.changes(leadership)
    const follower = {
      self: "b",
      name: "rooms",
      lease: Duration.seconds(4),
      secret: givenSecret("a secret"),
      knock() {}
    }
    yield* followHolder(follower).pipe(
      Effect.provideService(Election, { self: "b@127.0.0.1:2", changes } as never),
      Effect.provideService(Membership, {
        members: Effect.succeed([{ id: "a", state: "alive", address: "127.0.0.1:1" }]),
        join: ([seed]: Array<string>) => Effect.sync(() => joined.add(seed))
      } as never)
    )
    yield* TestClock.adjust("1 second")
    assert.isEmpty(joined)
    yield* SubscriptionRef.set(leadership, { leader, term: 2 })
    yield* TestClock.adjust("1 second")
    assert.deepStrictEqual([...joined], expected)
  })
)
