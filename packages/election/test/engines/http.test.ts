/** HTTP to engines and stores against servers of the test's own: resets, limits, TLS and proxies. */
import { execFileSync } from "node:child_process"
import dns from "node:dns"
import { once } from "node:events"
import { createServer, type RequestListener } from "node:http"
import { createServer as createTlsServer } from "node:https"
import net, { type AddressInfo, connect, createServer as createTcpServer, type Server, type Socket } from "node:net"
import { setImmediate } from "node:timers/promises"

import { hasOpenssl, selfSigned } from "@coterie/tools-engines"
import { afterEach, assert, beforeEach, describe, it, vi } from "@effect/vitest"
import { Context, Deferred, Duration, Effect, Fiber, Layer, Redacted } from "effect"

import { type HttpQuestion, makeEngineHttp } from "../../src/engines/EngineHttp.ts"
import { isPrivateHost } from "../../src/engines/http/route.ts"
import type { EngineTls } from "../../src/engines/optionFields.ts"
import { LeaseStore } from "../../src/index.ts"
import { layerEtcd } from "../../src/stores/etcd/etcd.ts"
import { layerRqlite } from "../../src/stores/rqlite/rqlite.ts"

/** Listens on loopback until the scope closes. */
const listen = Effect.fnUntraced(function* (server: Server) {
  const sockets: Array<Socket> = []
  server.on("connection", (socket) => sockets.push(socket.on("error", () => {})))
  yield* Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening"))
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      for (const socket of sockets) socket.destroy()
      server.close()
    })
  )
  const { port } = server.address() as AddressInfo
  return { port, origin: `http://127.0.0.1:${port}`, sockets }
})

const hello: RequestListener = (_, response) => response.end("hello")
const get: HttpQuestion = { method: "GET", path: "/status", headers: {}, timeout: Duration.seconds(20) }

const client = Effect.map(makeEngineHttp({ engine: "test", responseBytesMax: 100 }), (http) => ({
  http,
  ask: (origin: string, question: Partial<HttpQuestion> = {}, tls?: EngineTls) =>
    Effect.map(http.ask({ origin, tls }, { ...get, ...question }), ({ body }) => body)
}))

/** A server that resets, at their next request, the connections that were open when `forget` ran. */
const forgetful = Effect.fnUntraced(function* (answer: RequestListener) {
  const forgotten = new Set<Socket>()
  const seen: Array<string | undefined> = []
  const server = yield* listen(
    createServer((request, response) => {
      seen.push(request.url)
      if (forgotten.has(request.socket)) request.socket.resetAndDestroy()
      else answer(request, response)
    })
  )
  // undici takes a connection back one turn of the event loop after its answer; an earlier request would get a new one.
  const forget = Effect.promise(async () => {
    await setImmediate()
    for (const socket of server.sockets) forgotten.add(socket)
  })
  return { ...server, forget, seen }
})

const { lookup } = dns

/** No test asks a real resolver. Every name leads to loopback, except that behind a proxy no public name resolves. */
beforeEach(() => {
  vi.spyOn(dns, "lookup").mockImplementation((name, _, answer) =>
    /\.[a-z]/.test(name) && (process.env.HTTP_PROXY ?? process.env.HTTPS_PROXY) !== undefined
      ? answer(new Error("ENOTFOUND"))
      : lookup("127.0.0.1", _, answer)
  )
  for (const name of ["http_proxy", "https_proxy", "no_proxy"]) {
    vi.stubEnv(name, undefined)
    vi.stubEnv(name.toUpperCase(), undefined)
  }
})
afterEach(() => {
  vi.restoreAllMocks()
  vi.unstubAllEnvs()
})

const resolvesTo = (address: string) =>
  vi.mocked(dns.lookup).mockImplementation((_, ...rest) => lookup(address, ...rest))

describe("a kept connection that was reset", () => {
  it.live("costs no read, even when all kept connections were reset", () =>
    Effect.gen(function* () {
      const { ask } = yield* client
      const { forget, origin, sockets } = yield* forgetful(hello)
      for (const readers of [1, 4]) {
        yield* Effect.replicateEffect(ask(origin), 4, { concurrency: 4 })
        assert.isAtLeast(sockets.length, 4)
        yield* forget
        yield* Effect.replicateEffect(ask(origin), readers, { concurrency: readers })
      }
    })
  )

  it.live("fails a write, which is never sent twice", () =>
    Effect.gen(function* () {
      const { ask } = yield* client
      const { forget, origin, seen } = yield* forgetful(hello)
      yield* ask(origin)
      yield* forget
      const failed = yield* Effect.flip(ask(origin, { method: "POST", path: "/leader", body: "{}" }))
      assert.strictEqual(failed._tag, "Unavailable")
      assert.deepStrictEqual(seen, ["/status", "/leader"])
    })
  )

  it.live("is not part of a timed request, and neither is connecting", () =>
    Effect.gen(function* () {
      const { http } = yield* client
      const { forget, origin, seen } = yield* forgetful(hello)
      const requests = Effect.map(http.time({ origin, tls: undefined }, get), () => seen.splice(0).length)
      assert.deepStrictEqual([yield* requests, yield* requests], [2, 1])
      yield* forget
      assert.strictEqual(yield* requests, 3)
    })
  )

  for (const [name, layer, answer] of [
    ["rqlite", layerRqlite, '{"results":[{}]}'],
    ["etcd", layerEtcd, '{"header":{"revision":"1"}}']
  ] as const) {
    it.live(`costs no read of a lease in ${name}, and repeats no renewal`, () =>
      Effect.gen(function* () {
        const { forget, origin, seen } = yield* forgetful((_, response) => response.end(answer))
        const store = Context.get(yield* Layer.build(layer({ urls: [origin], timeout: "20 seconds" })), LeaseStore)
        yield* store.read("x")
        yield* forget
        seen.length = 0
        assert.isUndefined(yield* store.read("x"))
        assert.isAbove(seen.length, 1)
        // Renewals keep a connection of their own, which this first one opens.
        const renew = store.renew("x", { holder: "a", epoch: 1 })
        yield* Effect.ignore(renew)
        yield* forget
        const { reason } = yield* Effect.flip(renew)
        assert.strictEqual(reason._tag, "Unavailable")
      })
    )
  }
})

describe("a server that misbehaves", () => {
  it.live("is asked once if it resets a new connection", () =>
    Effect.gen(function* () {
      const { origin, sockets } = yield* listen(createServer(({ socket }) => socket.resetAndDestroy()))
      assert.strictEqual((yield* Effect.flip((yield* client).ask(origin)))._tag, "Unavailable")
      assert.lengthOf(sockets, 1)
    })
  )

  it.live("violates the protocol with too large an answer, or one that is no HTTP", () =>
    Effect.gen(function* () {
      const { ask } = yield* client
      const sized = yield* listen(createServer(({ url = "" }, response) => response.end("x".repeat(+url.slice(1)))))
      assert.lengthOf(yield* ask(sized.origin, { path: "/100" }), 100)
      const large = yield* Effect.flip(ask(sized.origin, { path: "/101" }))
      assert.include(large.message, "exceeds the limit of 100 bytes")
      const other = yield* listen(createTcpServer((socket) => socket.on("data", () => socket.write("-ERR\r\n"))))
      assert.strictEqual((yield* Effect.flip(ask(other.origin)))._tag, "ProtocolViolation")
    })
  )

  for (const scheme of ["http", "https"]) {
    it.live(`loses the connection of a request that was given up, so that the next one connects anew: ${scheme}`, () =>
      Effect.gen(function* () {
        const { http } = yield* client
        let arrived = yield* Deferred.make<Socket>()
        const { port } = yield* listen(
          createTcpServer((socket) => socket.on("data", () => Deferred.doneUnsafe(arrived, Effect.succeed(socket))))
        )
        for (const _ of [1, 2]) {
          const asking = yield* Effect.forkChild(
            http.time({ origin: `${scheme}://127.0.0.1:${port}`, tls: undefined }, get)
          )
          const closed = once(yield* Deferred.await(arrived), "close").catch(() => {})
          arrived = yield* Deferred.make<Socket>()
          yield* Fiber.interrupt(asking)
          // Less than the 10 s after which undici gives up by itself.
          yield* Effect.timeout(
            Effect.promise(() => closed),
            "8 seconds"
          )
        }
      })
    )
  }
})

/** A proxy that sends everything to one port of loopback. It answers plain requests itself. */
const startProxy = Effect.fnUntraced(function* (port: number, status: number) {
  const seen: Array<string> = []
  const server = createServer(({ url }, response) => {
    seen.push(`GET ${url}`)
    response.writeHead(status).end("proxied")
  }).on("connect", ({ url }, socket) => {
    seen.push(`CONNECT ${url}`)
    socket.write("HTTP/1.1 200 OK\r\n\r\n")
    const upstream = connect(port, "127.0.0.1").on("error", () => {})
    socket.pipe(upstream)
    upstream.pipe(socket)
  })
  vi.stubEnv("HTTP_PROXY", (yield* listen(server)).origin)
  return seen
})

describe.skipIf(!hasOpenssl)("every field of tls", () => {
  for (const isProxied of [false, true]) {
    it.live(`works ${isProxied ? "through a proxy's tunnel" : "directly"}`, () =>
      Effect.gen(function* () {
        const { ask } = yield* client
        const { certificate: cert, key } = yield* selfSigned
        const { port } = yield* listen(createTlsServer({ cert, key, ca: cert, requestCert: true }, hello))
        const seen = isProxied ? yield* startProxy(port, 200) : []
        const origin = `https://engine.example:${port}`
        const identity = { cert, key: Redacted.make(key), rejectUnauthorized: true }
        const servername = "127.0.0.1"
        const refusal = (tls: EngineTls) => Effect.map(Effect.flip(ask(origin, {}, tls)), ({ message }) => message)

        assert.strictEqual(yield* ask(origin, {}, { ...identity, ca: cert, servername }), "hello")
        assert.strictEqual(yield* ask(origin, {}, { ...identity, rejectUnauthorized: false }), "hello")
        assert.include(yield* refusal({ ...identity, servername }), "self-signed")
        assert.include(yield* refusal({ ...identity, ca: cert }), "does not match")
        yield* refusal({ ca: cert, servername, rejectUnauthorized: true })
        assert.deepStrictEqual(new Set(seen), new Set(isProxied ? [`CONNECT engine.example:${port}`] : []))
      })
    )
  }
})

describe("a proxy in the environment", () => {
  it.live("carries requests to other names, unless NO_PROXY lists them", () =>
    Effect.gen(function* () {
      const { ask, http } = yield* client
      const { port } = yield* listen(createServer(hello))
      const seen = yield* startProxy(0, 200)
      vi.stubEnv("NO_PROXY", ".near.example")
      assert.strictEqual(yield* ask(`http://far.example:${port}`), "proxied")
      // The name counts as public, and then leads to loopback.
      for (const address of ["192.0.2.1", "127.0.0.1"])
        vi.mocked(dns.lookup).mockImplementationOnce((_, ...rest) => lookup(address, ...rest))
      assert.strictEqual(yield* ask(`http://db.near.example:${port}`), "hello")
      assert.deepStrictEqual(seen.splice(0), [`GET http://far.example:${port}/status`])
      yield* Effect.replicateEffect(http.time({ origin: `http://far.example:${port}`, tls: undefined }, get), 2)
      assert.lengthOf(seen, 3)
    })
  )

  for (const stage of ["request for a tunnel", "TLS handshake in a tunnel"])
    it.live(`that leaves a ${stage} unanswered loses it with the call, and is asked again`, () =>
      Effect.gen(function* () {
        const { http } = yield* client
        let arrived = yield* Deferred.make<Socket>()
        const proxy = createTcpServer((socket) =>
          socket.on("data", (bytes) => {
            if (stage.startsWith("TLS") && bytes.includes("CONNECT")) socket.write("HTTP/1.1 200 OK\r\n\r\n")
            else Deferred.doneUnsafe(arrived, Effect.succeed(socket))
          })
        )
        vi.stubEnv("HTTPS_PROXY", (yield* listen(proxy)).origin)
        for (const _ of [1, 2]) {
          const asking = yield* Effect.forkChild(http.time({ origin: "https://far.example", tls: undefined }, get))
          const closed = once(yield* Deferred.await(arrived), "close").catch(() => {})
          arrived = yield* Deferred.make<Socket>()
          yield* Fiber.interrupt(asking)
          yield* Effect.timeout(
            Effect.promise(() => closed),
            "8 seconds"
          )
        }
      })
    )

  it.live("is left out for an address in a range of NO_PROXY", () =>
    Effect.gen(function* () {
      const { port } = yield* listen(createServer(hello))
      yield* startProxy(0, 200)
      // Whatever the address, every connection stays on loopback.
      const { connect: real } = net
      vi.spyOn(net, "connect").mockImplementation((options: unknown) =>
        real({ ...(options as net.TcpNetConnectOpts), host: "127.0.0.1" })
      )
      vi.stubEnv("no_proxy", "")
      vi.stubEnv("NO_PROXY", "near.example, 192.0.2.0/99,a/b,203.0.113.0/24,2001:db8::/48")
      const { ask } = yield* client
      const hosts = ["203.0.113.5", "[2001:db8::5]", "192.0.2.1", "[2001:db8:1::5]"]
      assert.deepStrictEqual(yield* Effect.forEach(hosts, (host) => ask(`http://${host}:${port}`)), [
        "hello",
        "hello",
        "proxied",
        "proxied"
      ])
    })
  )

  it.live("is not asked for loopback, nor for a name that resolves to a private address", () =>
    Effect.gen(function* () {
      const { ask } = yield* client
      const { port } = yield* listen(createServer(hello))
      const seen = yield* startProxy(0, 502)
      for (const host of ["127.0.0.1", "localhost", "rqlite"]) yield* ask(`http://${host}:${port}`)
      assert.deepStrictEqual(seen, [])

      assert.strictEqual(yield* ask(`http://db.example:${port}`), "proxied")
      resolvesTo("127.0.0.1")
      assert.strictEqual(yield* ask(`http://db.example:${port}`), "hello")
    })
  )

  it.live("that is no URL is named, without its password, and does not disturb loopback", () =>
    Effect.gen(function* () {
      const { ask } = yield* client
      const { origin, port } = yield* listen(createServer(hello))
      vi.stubEnv("HTTP_PROXY", "me:s3cret@127.0.0.1:1")
      assert.strictEqual(yield* ask(origin), "hello")
      const { message } = yield* Effect.flip(ask(`http://far.example:${port}`))
      assert.include(message, "HTTP_PROXY and HTTPS_PROXY must be URLs")
      assert.notInclude(message, "s3cret")
    })
  )

  it.live("is left out for private addresses and names only", () =>
    Effect.gen(function* () {
      const near =
        "10.1.2.3 172.31.0.1 192.168.0.9 100.64.0.1 [::1] [fd00::1] [::ffff:a00:1] db db.ns.svc db.cluster.local."
      const far = "172.32.0.1 192.0.2.1 [2001:db8::1] db.example local.example"
      const hosts = `${near} ${far}`.split(" ")
      vi.mocked(dns.lookup).mockImplementation((_, __, answer) => answer(new Error("ENOTFOUND")))
      assert.deepStrictEqual(yield* Effect.filter(hosts, isPrivateHost), near.split(" "))
      resolvesTo("10.1.2.3")
      assert.isTrue(yield* isPrivateHost("db.example"))
      resolvesTo("192.0.2.1")
      assert.isFalse(yield* isPrivateHost("db.example"))
    })
  )
})

it.live("requests to many local groups let the event loop turn between them", () =>
  Effect.gen(function* () {
    const { origin } = yield* listen(createServer(hello))
    const groups = Array.from({ length: 45 }, (_, index) => ({ name: `t${index}`, url: origin }))
    let inThisTurn = 0
    let most = 0
    const onRequest = () => {
      most = Math.max(most, ++inThisTurn)
      void setImmediate().then(() => inThisTurn--)
    }
    const hooks = { localGroups: () => groups, onRequest }
    const http = yield* makeEngineHttp({ ...hooks, engine: "test", responseBytesMax: 100 })
    yield* Effect.forEach(groups, () => http.ask({ origin }, get), { concurrency: "unbounded" })
    // The count falls in the next turn, which may already have sent its request.
    assert.oneOf(most, [1, 2])
  })
)

it("undici is loaded only when a client is made, and leaves the dispatcher of the program's fetch alone", () => {
  const program = `
    import { createRequire } from "node:module"
    import { layerRqlite } from "@coterie/election/store/rqlite"
    import { Effect, Layer } from "effect"
    const isLoaded = () => Object.keys(createRequire(process.cwd()).cache).some((path) => path.includes("undici"))
    const [symbol, own] = [Symbol.for("undici.globalDispatcher.1"), { dispatch() {} }]
    globalThis[symbol] = own
    const before = isLoaded()
    await Effect.runPromise(Effect.scoped(Layer.build(layerRqlite({ urls: ["http://127.0.0.1:1"] }))))
    console.log(JSON.stringify([before, isLoaded(), globalThis[symbol] === own]))`
  const flags = ["--conditions=@coterie/source", "--input-type=module", "--eval", program]
  assert.strictEqual(execFileSync(process.execPath, flags, { encoding: "utf8" }).trim(), "[false,true,true]")
}, 60_000)
