import { once } from "node:events"
import { readFile } from "node:fs/promises"
import { type AddressInfo, connect, createServer } from "node:net"

import { assert, it } from "@effect/vitest"
import { Clock, Duration, Effect, Option } from "effect"
import { TestClock } from "effect/testing"

import { withVirtualTime } from "../src/withVirtualTime.ts"

const millisFor = (work: Effect.Effect<unknown>) => Effect.map(Effect.timed(work), ([took]) => Duration.toMillis(took))

it.effect("a stall, a file and the process's own socket take no time", () =>
  Effect.gen(function* () {
    const work = Effect.promise(async () => {
      await readFile(import.meta.filename)
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50)
      await using server = createServer((socket) => socket.end("hello")).listen(0, "127.0.0.1")
      await once(server, "listening")
      await once(connect((server.address() as AddressInfo).port, "127.0.0.1").resume(), "close")
    })
    assert.strictEqual(yield* millisFor(work), 0)
  }).pipe(withVirtualTime)
)

it.effect("a deadline passes exactly on time, and the time of day has no fractions", () =>
  Effect.gen(function* () {
    const hung = Effect.map(Effect.timeoutOption(Effect.never, "2 seconds"), Option.isNone)
    assert.strictEqual(yield* millisFor(hung), 2000)
    yield* Effect.sleep(0.5)
    assert.isTrue(Number.isInteger(yield* Clock.currentTimeMillis))
  }).pipe(withVirtualTime)
)

it.effect("tests that run side by side all get their time", () =>
  Effect.forEach(
    [300, 700],
    (millis) => {
      const test = Effect.map(millisFor(Effect.sleep(millis)), (took) => assert.strictEqual(took, millis))
      return Effect.provide(withVirtualTime(test), TestClock.layer())
    },
    { concurrency: 2 }
  )
)

it.effect("time goes on for the test's finalizers", () =>
  Effect.gen(function* () {
    const test = Effect.addFinalizer(() => Effect.sleep("1 second"))
    const [before, after] = yield* Effect.zip(
      withVirtualTime(Effect.andThen(test, Clock.currentTimeMillis)),
      Clock.currentTimeMillis
    )
    assert.isAtLeast(after - before, 1000)
  })
)
