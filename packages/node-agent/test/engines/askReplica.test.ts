import { once } from "node:events"
import { createServer } from "node:http"

import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"

import { awaitResponse } from "../../src/engines/askReplica.ts"

it.effect("quotes the last error of a replica that never gets ready", () =>
  Effect.gen(function* () {
    let requests = 0
    const server = createServer((_, response) => {
      requests += 1
      response.writeHead(503).end("[+]node ok\n[+]leader does not exist\n")
    }).listen(0, "127.0.0.1")
    yield* Effect.addFinalizer(() => Effect.sync(() => server.close()))
    yield* Effect.promise(() => once(server, "listening"))
    const url = `http://127.0.0.1:${server.address().port}/readyz`
    const waiting = yield* Effect.forkChild(awaitResponse({ engine: {}, key: "backend" }, url, () => true))
    const step = Effect.andThen(TestClock.withLive(Effect.sleep(5)), TestClock.adjust(10))
    yield* Effect.repeat(step, { until: () => requests > 1 })
    yield* TestClock.adjust("30 minutes")
    assert.strictEqual(
      yield* Effect.flip(Fiber.join(waiting)),
      `${url} was not ready within 30 minutes; it responded with 503: [+]node ok [+]leader does not exist`
    )
  })
)
