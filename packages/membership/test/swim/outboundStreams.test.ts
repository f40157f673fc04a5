/** Push/pulls that a node opens through a seed with several addresses. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import type { SwimEvent } from "../../src/swim/core/swimState.ts"
import { makeOutboundStreams } from "../../src/swim/outboundStreams.ts"
import type { SwimStreamHandler } from "../../src/swim/SwimTransport.ts"
import { streamNet } from "../support/streamNet.ts"
import { recordOf } from "./core/swimWorld.ts"

const request = {
  _tag: "SyncRequest",
  sender: recordOf("a"),
  joining: true,
  salt: 1,
  buckets: []
} as const

/** The handlers of the streams that were opened, and what the core was told. */
const syncing = Effect.gen(function* () {
  const opened: Array<SwimStreamHandler> = []
  const told: Array<SwimEvent["_tag"]> = []
  const net = yield* streamNet
  const stream = { write: () => undefined, end: () => undefined, destroy: () => undefined }
  const streams = makeOutboundStreams({
    ...net,
    dispatch: ({ _tag }) => void told.push(_tag),
    transport: {
      ...net.transport,
      isAddress: () => false,
      resolve: () => Effect.succeed(["b:1", "c:1"]),
      connect: (_, handler) => {
        opened.push(handler)
        return stream
      }
    }
  })
  streams.openSync({ _tag: "OpenSync", exchange: 1, address: "seed", request, timeoutMillis: 1000 })
  yield* Effect.yieldNow
  return { opened, told }
})

describe("a push/pull through a seed", () => {
  it.effect("tries its next address when the first says nothing, and fails with the last", () =>
    Effect.gen(function* () {
      const { opened, told } = yield* syncing
      for (const count of [1, 2]) {
        assert.lengthOf(opened, count)
        opened.at(-1)?.onClosed("refused")
        yield* Effect.yieldNow
      }
      assert.deepStrictEqual(told, ["SyncFailed"])
    })
  )

  it.effect("opens nothing more once the node is closed", () =>
    Effect.gen(function* () {
      const { opened } = yield* Effect.scoped(syncing)
      opened[0]?.onClosed("the socket was closed")
      yield* Effect.yieldNow
      assert.lengthOf(opened, 1)
    })
  )
})
