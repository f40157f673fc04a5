import { pollUntil } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Duration, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"

import { driverAt } from "./natsDrivers.ts"
import { clusterOf, noReply, startNatsFake } from "./natsFake.ts"

const infoSubject = "$JS.API.STREAM.INFO.S"
const muteSubject = "$JS.API.STREAM.INFO.MUTE"
const healthy = clusterOf("n1", { n2: {}, n3: {} })

const until = (condition: () => boolean) =>
  Effect.promise(() =>
    pollUntil(() => (condition() ? undefined : `not yet: ${String(condition)}`), {
      timeoutMillis: 30_000,
      intervalMillis: 10
    })
  )

it.effect("a group that says nothing does not cost the answers of another, and then a new connection is used", () =>
  Effect.gen(function* () {
    const { fake } = yield* startNatsFake()
    fake.replies.set(infoSubject, { cluster: healthy })
    const groups = yield* driverAt(`nats://${fake.address}`, { statusTimeout: Duration.minutes(3) })
    yield* groups.status("stream/S")
    const answer = Promise.withResolvers<object>()
    fake.replies.set(muteSubject, noReply)
    fake.replies.set(infoSubject, () => answer.promise)
    const mute = yield* Effect.forkChild(Effect.flip(groups.status("stream/MUTE")))
    yield* until(() => fake.asked(muteSubject) === 1)
    yield* TestClock.adjust("2 minutes")
    const before = fake.asked(infoSubject)
    const late = yield* Effect.forkChild(groups.status("stream/S"))
    yield* until(() => fake.asked(infoSubject) > before)
    yield* TestClock.adjust("1 minute")
    assert.strictEqual((yield* Fiber.join(mute)).reason._tag, "TimedOut")
    answer.resolve({ cluster: healthy })
    assert.strictEqual((yield* Fiber.join(late)).leader, "n1")
    yield* groups.status("stream/S")
    assert.strictEqual(fake.connects.length, 2)
    yield* until(() => fake.sockets.size === 1)
  })
)
