import { readFileSync } from "node:fs"
import { createServer } from "node:http"

import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect } from "effect"

import { close, closeKeepingPort, listen } from "../../src/testing/fakeServer.ts"

const aServer = Effect.acquireRelease(Effect.sync(createServer), close)

/** Whether the kernel has a socket on this port of 127.0.0.1. It then does not hand the port out as a free one. */
const isKept = (port: number) =>
  new RegExp(`: 0100007F:${port.toString(16).toUpperCase().padStart(4, "0")} `).test(
    readFileSync("/proc/net/tcp", "utf8")
  )

describe("the server of a fake engine", () => {
  it.live.runIf(process.platform === "linux")("refuses connections while it is down, and keeps its port", () =>
    Effect.gen(function* () {
      const server = yield* aServer
      const port = yield* listen(server, 0)
      yield* closeKeepingPort(server)
      assert.isTrue(isKept(port))
      const { cause } = yield* Effect.promise(() => fetch(`http://127.0.0.1:${port}`).catch((error) => error))
      assert.strictEqual(cause.code, "ECONNREFUSED")
      assert.strictEqual(yield* listen(server, port), port)
    })
  )

  it.live("fails at once on a port that is taken", () =>
    Effect.gen(function* () {
      const port = yield* listen(yield* aServer, 0)
      const cause = yield* Effect.flip(Effect.sandbox(listen(yield* aServer, port)))
      assert.include(Cause.pretty(cause), "EADDRINUSE")
    })
  )
})
