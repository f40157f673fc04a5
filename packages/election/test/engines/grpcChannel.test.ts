import { once } from "node:events"
import { createServer, type ServerHttp2Stream } from "node:http2"
import net, { type AddressInfo } from "node:net"

import { freePorts } from "@coterie/tools-engines"
import { assert, it, vi } from "@effect/vitest"
import { Effect, Fiber } from "effect"

import { makeGrpcChannel } from "../../src/engines/grpcChannel.ts"

const answers: Record<string, (stream: ServerHttp2Stream) => void> = {
  "/hello": (stream) => {
    stream.respond({}, { waitForTrailers: true })
    stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" })).end("hello")
  },
  "/refuse": (stream) => stream.respond({ "grpc-status": "7", "grpc-message": "no" }, { endStream: true }),
  "/hang-up": (stream) => stream.session?.destroy()
}

/** Calls to a server that answers as above, and never to any other path. */
const connected = Effect.gen(function* () {
  const server = createServer().on("stream", (stream: ServerHttp2Stream, headers) =>
    answers[headers[":path"] ?? ""]?.(stream.on("error", () => undefined).resume())
  )
  yield* Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening"))
  // Ends only when the channel has left no connection open.
  yield* Effect.addFinalizer(() => Effect.promise(() => new Promise((resolve) => server.close(resolve))))
  const { port } = server.address() as AddressInfo
  const channel = yield* makeGrpcChannel(`http://127.0.0.1:${port}`, undefined)
  return (path: string, answerBytesMax = 100) => channel({ path, headers: {}, body: new Uint8Array(5), answerBytesMax })
})

it.live("calls share a connection, and a refusal without a body has its code", () =>
  Effect.gen(function* () {
    const call = yield* connected
    const first = yield* call("/hello")
    const second = yield* call("/refuse")
    assert.deepStrictEqual(first.grpc, { code: 0, message: "", frame: Buffer.from("hello") })
    assert.include(second.grpc, { code: 7, message: "no" })
    assert.deepStrictEqual([first.wasConnected, second.wasConnected], [false, true])
  })
)

it.live("an answer above the limit is refused", () =>
  Effect.gen(function* () {
    const call = yield* connected
    assert.strictEqual((yield* Effect.flip(call("/hello", 4))).kind, "too_large")
  })
)

it.live("after a server hung up or stayed silent, the next call connects anew", () =>
  Effect.gen(function* () {
    const call = yield* connected
    assert.strictEqual((yield* Effect.flip(call("/hang-up"))).kind, "unreachable")
    assert.isFalse((yield* call("/hello")).wasConnected)
    yield* Effect.timeoutOption(call("/silent"), "20 millis")
    assert.isFalse((yield* call("/hello")).wasConnected)
  })
)

it.live("a refused connection is reported as such, not as a canceled stream", () =>
  Effect.gen(function* () {
    const [port] = yield* Effect.promise(() => freePorts(1))
    const channel = yield* makeGrpcChannel(`http://127.0.0.1:${port}`, undefined)
    const failure = yield* Effect.flip(channel({ path: "/", headers: {}, body: new Uint8Array(5), answerBytesMax: 1 }))
    assert.deepStrictEqual(failure, { kind: "unreachable", detail: `connect ECONNREFUSED 127.0.0.1:${port}` })
  })
)

it.live("a call that is given up takes a connection with it that is not established yet", () =>
  Effect.gen(function* () {
    const opened = Promise.withResolvers<net.Socket>()
    const { connect } = net
    const spy = vi.spyOn(net, "connect").mockImplementation((options) => {
      // A name that never resolves stands in for a host that drops packets.
      const socket = connect({ ...(options as object), host: "silent.invalid", port: 1, lookup: () => {} })
      opened.resolve(socket)
      return socket
    })
    yield* Effect.addFinalizer(() => Effect.sync(() => spy.mockRestore()))
    const channel = yield* makeGrpcChannel("http://127.0.0.1:1", undefined)
    const calling = yield* Effect.forkChild(
      channel({ path: "/", headers: {}, body: new Uint8Array(5), answerBytesMax: 1 })
    )
    const socket = yield* Effect.promise(() => opened.promise)
    yield* Fiber.interrupt(calling)
    assert.isTrue(socket.destroyed)
  })
)
