import { createServer } from "node:net"

import { assert, it } from "@effect/vitest"
import { Duration, Effect } from "effect"

import { recognize } from "../../../src/engines/nats/core/recognize.ts"
import { explainOtherPort } from "../../../src/engines/nats/otherPorts.ts"

const greeting = (fields) =>
  `INFO ${JSON.stringify({ server_id: "A", server_name: "n1", port: 1, max_payload: 1, ...fields })}\r\n`

it.each([
  [{}, undefined],
  [{ lnoc: true, leafnode_urls: ["a:7422"], connect_urls: ["a:4222"] }, "is the route port of NATS; try a:4222"],
  [{ gateway: "east" }, "is the gateway port of NATS; give its port for clients, usually 4222"],
  [{ info_on_connect: true }, "is the leaf node port of NATS; give its port for clients, usually 4222"]
])("a port that greets with %j is %s", (fields, unfit) => {
  assert.deepStrictEqual(recognize(greeting(fields)), {
    name: "n1",
    isSecure: false,
    ...(unfit !== undefined && { unfit })
  })
})

/** What we say of a server that gives this response, and leaves a WebSocket open. */
const explained = (response: string) =>
  Effect.gen(function* () {
    const server = yield* Effect.acquireRelease(
      Effect.sync(() =>
        createServer((socket) =>
          socket.on("error", () => {}).on("data", () => socket[response.includes(" 101 ") ? "write" : "end"](response))
        )
      ),
      (open) => Effect.sync(() => open.close())
    )
    yield* Effect.callback((resume) => void server.listen(0, "127.0.0.1", () => resume(Effect.void)))
    const address = `127.0.0.1:${(server.address() as { port: number }).port}`
    return (yield* explainOtherPort({ url: `nats://${address}` }, Duration.minutes(1)))?.replace(address, "it")
  })

it.live("the monitoring port and the WebSocket port are named, and another HTTP server is not", () =>
  Effect.gen(function* () {
    const varz = JSON.stringify({ server_id: "A", port: 4333, max_payload: 1, cluster: { port: 6222 } }, null, 2)
    assert.strictEqual(
      yield* explained(`HTTP/1.1 200 OK\r\n\r\n${varz}`),
      "it is the monitoring port of NATS; try 127.0.0.1:4333"
    )
    assert.include(
      yield* explained(`HTTP/1.1 101 Switching Protocols\r\n\r\n..${greeting({})}`),
      "it is the WebSocket port of NATS"
    )
    assert.isUndefined(yield* explained("HTTP/1.1 404 Not Found\r\n\r\n404 page not found"))
  })
)
