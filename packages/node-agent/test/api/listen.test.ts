import { createServer } from "node:http"

import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { HttpServer, HttpServerResponse } from "effect/http"

import { limits, serveOn } from "../../src/api/server/listen.ts"
import { limitBodies } from "../../src/api/server/uploads.ts"

const statusAt = async (url: string) => (await fetch(url, { signal: AbortSignal.timeout(10_000) })).status

it.live("responds with 503 while the port is open and the routes are not served yet", () =>
  Effect.gen(function* () {
    const server = yield* HttpServer.HttpServer
    const status = Effect.promise(() => statusAt(HttpServer.formatAddress(server.address)))
    assert.strictEqual(yield* status, 503)
    yield* server.serve(Effect.succeed(HttpServerResponse.text("ok")))
    assert.strictEqual(yield* status, 200)
  }).pipe(
    Effect.scoped,
    Effect.provide(serveOn(limitBodies(createServer(limits)), { host: "127.0.0.1", port: 0 }, "api.ops"))
  )
)
