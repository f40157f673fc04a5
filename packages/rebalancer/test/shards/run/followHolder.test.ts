import { Election } from "@coterie/election"
import { Membership } from "@coterie/membership"
import { assert, it } from "@effect/vitest"
import { Duration, Effect, Latch, Stream } from "effect"
import { TestClock } from "effect/testing"

import { followHolder } from "../../../src/shards/run/followHolder.ts"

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
