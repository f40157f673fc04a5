/** Lasting streams between members, over real ports. */
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import type { Duplex } from "node:stream"

import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Redacted, Schedule, Scope } from "effect"

import { HeartbeatMembership, Membership, PeerCalls, SwimMembership, SwimTransport } from "../../src/index.ts"
import { HttpListener, HttpTransport, makeHttpSeal } from "../../src/transport/http.ts"
import { UdpTransport } from "../../src/transport/udp.ts"

const newKey = () => Redacted.make(randomBytes(32).toString("base64"))

const overSwim = Effect.fnUntraced(function* (self: string, key: Redacted.Redacted) {
  const node = yield* Layer.build(
    SwimMembership.layer({ cluster: "test", self, keys: [key] }).pipe(
      Layer.provideMerge(UdpTransport.layer({ port: 0 }))
    )
  )
  return { node, address: Context.get(node, SwimTransport).address }
}, Effect.orDie)

const overHttp = Effect.fnUntraced(function* (self: string, key: Redacted.Redacted) {
  const seal = yield* makeHttpSeal({ cluster: "test", self, keys: [key] })
  const transport = yield* Layer.build(HttpTransport.layerListening({ listen: { port: 0 }, seal }))
  const { address } = Context.get(transport, HttpListener)
  const peers = [{ id: "a" }, { id: "b" }]
  const node = yield* Layer.build(
    HeartbeatMembership.layer({ cluster: "test", self, peers, advertise: address }).pipe(
      Layer.provide(Layer.succeedContext(transport))
    )
  )
  return { node, address }
}, Effect.orDie)

const streamsOf = ({ node }: { node: Context.Context<PeerCalls> }) => Context.get(node, PeerCalls).streams

const echo = (stream: Duplex) => void stream.on("error", () => undefined).pipe(stream)

describe.each([
  ["SWIM", overSwim],
  ["HTTP", overHttp]
])("streams over %s", (_, start) => {
  const pair = Effect.gen(function* () {
    const key = newKey()
    const scope = yield* Scope.fork(yield* Effect.scope)
    const a = yield* start("a", key)
    const b = yield* Scope.provide(start("b", key), scope)
    yield* Context.get(a.node, Membership).join([b.address])
    // SWIM answers calls once it has heard that the caller is a member.
    const connect = Effect.retry(streamsOf(a).connect("b"), {
      while: ({ kind }) => kind === "refused",
      schedule: Schedule.spaced(20)
    })
    return {
      a: streamsOf(a),
      b: streamsOf(b),
      connect,
      address: b.address,
      stopB: Scope.close(scope, Exit.void)
    }
  })

  it.live("carry bytes both ways on the membership's port, and end with the peer", () =>
    Effect.gen(function* () {
      const { b, connect, stopB } = yield* pair
      const origins = []
      yield* b.accept((stream, { from }) => {
        origins.push(from)
        echo(stream)
      })
      const stream = yield* connect
      stream.write("hello")
      assert.strictEqual(String(yield* Effect.promise(() => once(stream, "data"))), "hello")
      assert.deepStrictEqual(origins, ["a"])
      const closed = new Promise((resolve) => stream.once("close", resolve))
      yield* stopB
      yield* Effect.promise(() => closed)
    })
  )

  it.live("are refused as no_streams by a peer that accepts none", () =>
    Effect.gen(function* () {
      const { connect } = yield* pair
      assert.strictEqual((yield* Effect.flip(connect)).kind, "no_streams")
    })
  )

  it.live("need the ticket's key, and a ticket serves once", () =>
    Effect.gen(function* () {
      const { a, address, b } = yield* pair
      const ticket = { id: "one", key: randomBytes(32) }
      b.port.expect(ticket, echo)
      b.port.expect({ id: "other", key: randomBytes(32) }, echo)
      yield* Effect.flip(a.port.connect(address, { ...ticket, key: randomBytes(32) }))
      const stream = yield* a.port.connect(address, ticket)
      stream.write("hello")
      yield* Effect.promise(() => once(stream, "data"))
      yield* Effect.flip(a.port.connect(address, ticket))
      stream.destroy()
    })
  )
})
