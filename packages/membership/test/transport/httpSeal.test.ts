import { createServer } from "node:http"
import type { AddressInfo } from "node:net"

import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Redacted } from "effect"
import { request } from "undici"

import { HeartbeatTransport, messageBytesMax } from "../../src/index.ts"
import { heartbeatTransportContract, sampleBeat, TransportWorld } from "../../src/testing/index.ts"
import { HttpListener, HttpTransport, makeHttpSeal } from "../../src/transport/http.ts"
import { isolated } from "../support/isolated.ts"
import { metric } from "../support/metric.ts"

const keyOf = (letter: string) => Redacted.make(Buffer.from(`${letter}!`.repeat(16)).toString("base64"))
const old = keyOf("o")
const young = keyOf("y")

/** A node with this key, or without one; `both` also takes what is not sealed. */
const start = Effect.fnUntraced(function* (key: Redacted.Redacted | undefined, both = false, port = 0) {
  const seal =
    key === undefined
      ? undefined
      : yield* makeHttpSeal({ cluster: "test", self: "n", keys: [key], acceptPlaintext: both })
  const context = yield* Layer.build(HttpTransport.layerListening({ listen: { port }, seal }))
  const transport = Context.get(context, HeartbeatTransport)
  const { address } = Context.get(context, HttpListener)
  return { transport, address, seal, serve: transport.serve(() => Effect.succeed(sampleBeat({ pong: 1 }))) }
})

const world = Layer.succeed(TransportWorld, { endpoint: start(old), deadAddress: "http://127.0.0.1:9" })

describe("HttpTransport with a seal keeps the HeartbeatTransport contract", () => {
  for (const { name, run } of heartbeatTransportContract)
    it.effect(name, () => isolated(Effect.scoped(run).pipe(Effect.provide(world))))
})

/** What n answers to m, or why there is no answer. */
const ask = Effect.fnUntraced(function* (
  m: { readonly transport: HeartbeatTransport["Service"] },
  n: { readonly address: string }
) {
  const reply = yield* Effect.result(m.transport.send(n.address, sampleBeat({ ping: 1 })))
  if (reply._tag === "Failure") return reply.failure.kind
  return reply.success._tag === "Refusal" ? reply.success.reason : reply.success._tag
})

const post = (address: string, body: string) =>
  Effect.promise(async () => {
    const answer = await request(`${address}/coterie/heartbeat`, { method: "POST", body })
    return { status: answer.statusCode, text: await answer.body.text() }
  })

/** Something between two nodes that keeps every body which it passes on. */
const listenIn = (address: string) =>
  Effect.acquireRelease(
    Effect.callback<{ readonly address: string; readonly heard: Array<string>; readonly close: () => void }>(
      (resume) => {
        const heard: Array<string> = []
        const server = createServer((incoming, response) => {
          let body = ""
          incoming.on("data", (chunk: Buffer) => (body += chunk.toString()))
          incoming.on("end", () => {
            heard.push(body)
            void Effect.runPromise(post(address, body)).then(({ status, text }) => response.writeHead(status).end(text))
          })
        })
        server.listen(0, "127.0.0.1", () => {
          const { port } = server.address() as AddressInfo
          resume(Effect.succeed({ address: `http://127.0.0.1:${port}`, heard, close: () => server.close() }))
        })
      }
    ),
    ({ close }) => Effect.sync(close)
  )

describe("a sealed heartbeat", () => {
  it.effect("is not readable, and not heard twice", () =>
    isolated(
      Effect.gen(function* () {
        const m = yield* start(old)
        const n = yield* start(old)
        yield* n.serve
        const between = yield* listenIn(n.address)
        assert.strictEqual(yield* ask(m, between), "Beat")
        for (const body of between.heard) {
          assert.notInclude(Buffer.from(body, "base64").toString(), "ping")
          const again = yield* post(n.address, body)
          assert.strictEqual(again.status, 403)
          assert.include(again.text, "duplicate")
        }
      })
    )
  )

  it.effect("is not heard by the next process at the same address either", () =>
    isolated(
      Effect.gen(function* () {
        const m = yield* start(old)
        const first = yield* start(old)
        yield* first.serve
        const between = yield* listenIn(first.address)
        yield* ask(m, between)
        yield* ask(m, between)
        const next = yield* start(old)
        let beats = 0
        yield* next.transport.serve(() => Effect.sync(() => (beats += 1)).pipe(Effect.as(sampleBeat())))
        for (const body of between.heard) yield* post(next.address, body)
        assert.deepStrictEqual([between.heard.length > 2, beats], [true, 0])
        // One that lives asks again by itself.
        assert.deepStrictEqual([yield* ask(m, next), beats], ["Beat", 1])
      })
    )
  )

  it.effect("is all that a node with keys hears, and believes", () =>
    isolated(
      Effect.gen(function* () {
        const sealing = yield* start(old)
        const other = yield* start(young)
        const plain = yield* start(undefined)
        yield* sealing.serve
        yield* plain.serve
        assert.strictEqual(yield* ask(plain, sealing), "unknown_sender")
        assert.strictEqual(yield* ask(other, sealing), "unknown_sender")
        assert.strictEqual(yield* ask(sealing, plain), "malformed")
        const liar = yield* listenIn(sealing.address)
        assert.strictEqual(yield* ask(sealing, liar), "unknown_sender")
      })
    )
  )

  it.effect("from an answer that is no refusal and not sealed makes an error", () =>
    isolated(
      Effect.gen(function* () {
        const m = yield* start(old)
        const server = createServer((_, response) => response.end(JSON.stringify(sampleBeat())))
        yield* Effect.callback<void>((resume) => void server.listen(0, "127.0.0.1", () => resume(Effect.void)))
        yield* Effect.addFinalizer(() => Effect.sync(() => server.close()))
        const { port } = server.address() as AddressInfo
        assert.strictEqual(yield* ask(m, { address: `http://127.0.0.1:${port}` }), "unreadable")
      })
    )
  )

  it.effect("may be as large as one in clear", () =>
    isolated(
      Effect.gen(function* () {
        const m = yield* start(old)
        const n = yield* start(old)
        yield* n.serve
        const room = messageBytesMax - JSON.stringify(sampleBeat({ big: "" })).length
        const reply = yield* m.transport.send(n.address, sampleBeat({ big: "x".repeat(room) }))
        assert.strictEqual(reply._tag, "Beat")
      })
    )
  )

  it.effect("goes on while the keys are changed", () =>
    isolated(
      Effect.gen(function* () {
        const m = yield* start(old)
        const n = yield* start(old)
        yield* n.serve
        const rings = [m, n].flatMap(({ seal }) => (seal === undefined ? [] : [seal.keyring]))
        const talk = Effect.map(ask(m, n), (answer) => assert.strictEqual(answer, "Beat"))
        const ids = yield* Effect.forEach(rings, (ring) => Effect.tap(ring.install(young), () => talk))
        const [oldId = ""] = (yield* rings[0]?.list ?? Effect.succeed([])).map(({ keyId }) => keyId)
        for (const ring of rings) yield* Effect.andThen(ring.use(ids[0] ?? ""), talk)
        for (const ring of rings) yield* Effect.andThen(ring.remove(oldId), talk)
      })
    )
  )
})

describe("while the nodes of a running cluster get their keys", () => {
  const steps = { "no keys": [undefined, false], both: [old, true], sealed: [old, false] } as const
  const next = [
    ["no keys", "both"],
    ["both", "both"],
    ["both", "sealed"]
  ] as const

  for (const [one, other] of next)
    it.effect(`a node with "${one}" and one with "${other}" hear each other`, () =>
      isolated(
        Effect.gen(function* () {
          const m = yield* start(...steps[one])
          const n = yield* start(...steps[other])
          yield* Effect.all([m.serve, n.serve])
          for (let round = 0; round < 3; round += 1)
            assert.deepStrictEqual([yield* ask(m, n), yield* ask(n, m)], ["Beat", "Beat"])
          assert.strictEqual((yield* metric("heartbeat_unsealed_total")) > 0, one === "no keys")
        })
      )
    )

  it.effect("a node goes on when a peer gets its keys, and then requires them", () =>
    isolated(
      Effect.gen(function* () {
        const m = yield* start(old, true)
        let port = 0
        for (const [key, both] of Object.values(steps)) {
          yield* Effect.scoped(
            Effect.gen(function* () {
              const n = yield* start(key, both, port)
              port = Number(new URL(n.address).port)
              yield* n.serve
              // The connections to the process before it are closed; the first beat finds that out.
              const answer = yield* Effect.repeat(ask(m, n), { until: (kind) => kind !== "unreachable" })
              assert.strictEqual(answer, "Beat")
            })
          )
        }
      })
    )
  )
})
