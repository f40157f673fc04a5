import { once } from "node:events"
import { createServer } from "node:http"
import { type AddressInfo, connect } from "node:net"

import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"

import { emptyDemo, observe } from "../../src/dev/core/demoState.ts"
import { Demo } from "../../src/dev/Demo.ts"
import { serveShowroom } from "../../src/dev/showroom.ts"

const demoOf = (opsUrl: string) =>
  Layer.mock(Demo, {
    latencies: { alpha: {} },
    state: Effect.succeed(observe(emptyDemo(["alpha"], "alpha"), { _tag: "Started", node: "alpha", opsUrl })),
    setFault: () => Effect.void
  })

it("the demo survives a node that responds just as a visitor freezes it", async () => {
  await using node = createServer().listen(0, "127.0.0.1")
  await once(node, "listening")

  const visit = async (origin: string) => {
    const visitor = connect(Number(new URL(origin).port), "127.0.0.1")
    await once(visitor, "connect")
    const reading = fetch(`${origin}/v1/status`).catch(() => "dropped")
    const [{ socket }] = await once(node, "request")
    // Raw writes arrive in one turn of the event loop. Vitest fails on an uncaught exception.
    visitor.write(`POST /dev/nodes/alpha/stopped HTTP/1.1\r\nhost: 127.0.0.1\r\ncoterie-page: ${origin}\r\n\r\n`)
    socket.write("HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n{}")
    assert.match(String(await once(visitor, "data")), /^HTTP\/1.1 200 /)
    await reading
  }
  await serveShowroom.pipe(
    Effect.flatMap((origin) => Effect.promise(() => visit(origin))),
    Effect.provide(demoOf(`http://127.0.0.1:${(node.address() as AddressInfo).port}`)),
    Effect.scoped,
    Effect.runPromise
  )
})
