/** Serves `GET` and `PUT`: `/KEY` is an entry, and `/` is the settings. */
import { once } from "node:events"
import { createServer, type IncomingMessage } from "node:http"
import { text } from "node:stream/consumers"

import { Effect, FiberSet, Layer, Schema } from "effect"

import { Router } from "./Router.ts"
import { Limits, Settings } from "./Settings.ts"

const decodeLimits = Schema.decodeEffect(Schema.fromJsonString(Limits))

const respond = Effect.fn(function* (request: IncomingMessage) {
  const router = yield* Router
  const settings = yield* Settings
  const key = request.url?.slice(1) ?? ""
  if (request.method !== "PUT") return key === "" ? yield* settings.current : yield* router.get(key)

  const body = yield* Effect.tryPromise(() => text(request))
  if (key === "") {
    const limits = yield* decodeLimits(body)
    return yield* settings.update(() => limits)
  }
  const { valueLengthMax } = yield* settings.current
  if (body.length > valueLengthMax) return yield* Effect.fail("the value is too long")
  return yield* router.put(key, body)
})

const listen = Effect.fn(function* (port: number) {
  const run = yield* FiberSet.makeRuntimePromise<Router | Settings>()
  const server = createServer((request, response) => {
    void run(respond(request)).then(
      (reply) => response.end(`${JSON.stringify(reply)}\n`),
      (error) => response.writeHead(500).end(`${String(error)}\n`)
    )
  })
  yield* Effect.addFinalizer(() => Effect.sync(() => server.close()))
  yield* Effect.promise(() => once(server.listen(port, "127.0.0.1"), "listening"))
})

export const http = (port: number) => Layer.effectDiscard(listen(port))
