/** What a real API server cannot be made to do at will. The answers are those of kube-apiserver 1.34. */
import dns from "node:dns"
import { writeFileSync } from "node:fs"
import { createServer, type RequestListener, type Server } from "node:http"
import { createServer as createTlsServer } from "node:https"
import { join } from "node:path"

import { monotonicMillis } from "@coterie/membership"
import { hasOpenssl, selfSigned } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Context, Duration, Effect, Fiber, Layer } from "effect"
import { TestClock } from "effect/testing"
import { afterEach, beforeEach, expect, vi } from "vitest"

import { LeaseStore } from "../../../src/index.ts"
import { lead } from "../../../src/lead.ts"
import { openStore } from "../../../src/lead/openStore.ts"
import { layerKubernetes } from "../../../src/stores/kubernetes/kubernetes.ts"
import { close, listen } from "../../../src/testing/fakeServer.ts"
import { temporaryFolder } from "../../support/temporaryFolder.ts"

beforeEach(() => void vi.stubEnv("KUBERNETES_SERVICE_HOST", undefined))
afterEach(() => {
  vi.restoreAllMocks()
  vi.unstubAllEnvs()
})

const portOf = (server: Server) => Effect.acquireRelease(listen(server, 0), () => close(server))

const open = (options: Parameters<typeof layerKubernetes>[0]) =>
  Effect.map(
    Layer.build(layerKubernetes({ namespace: "test", timeout: "60 seconds", ...options })),
    Context.get(LeaseStore)
  )

const storeAt = (answer: RequestListener) =>
  Effect.flatMap(portOf(createServer(answer)), (port) => open({ url: `http://127.0.0.1:${port}` }))

it.each([
  ["kubernetes:", /not in a pod \(KUBERNETES_SERVICE_HOST is not set\); elsewhere, run kubectl proxy/],
  ["kubernetes:prod", /url must be an http or https origin/],
  ["kubernetes:?namespac=prod", /namespac is not an option; the options are namespace, tokenFile, caFile/],
  ["kubernetes:?namespace=../prod", /namespace.*lower-case letters/],
  ["kubernetes:http://127.0.0.1:1?namespace=a&tokenFile=token", /url must begin with https/],
  ["kubernetes:https://127.0.0.1:1?namespace=a&tokenFile=no+such&caFile=ca", /cannot read no\+such \(ENOENT\)/]
])("%s is refused in one sentence", (store, sentence) =>
  expect(lead({ store, signal: new AbortController().signal }, () => {})).rejects.toThrow(sentence)
)

it.live("after 429 the store is unavailable, and sends nothing for as long as Retry-After says", () =>
  Effect.gen(function* () {
    const store = yield* storeAt((_, response) =>
      response.writeHead(429, { "retry-after": "1" }).end("Too many requests, please try again later.\n")
    )
    const startMillis = yield* monotonicMillis
    const { message, reason } = yield* Effect.flip(store.read("jobs"))
    assert.strictEqual(reason._tag, "Unavailable")
    assert.include(message, "429: Too many requests")
    yield* Effect.flip(store.read("jobs"))
    assert.isAbove((yield* monotonicMillis) - startMillis, 900)
  })
)

it.effect("a longer lease gives a slow API server more time", () =>
  Effect.gen(function* () {
    const asked = Promise.withResolvers<unknown>()
    const port = yield* portOf(createServer(asked.resolve))
    const store = yield* openStore(`kubernetes:http://127.0.0.1:${port}?namespace=test`, Duration.seconds(45))
    const reading = yield* Effect.forkChild(
      Effect.flip(
        Effect.provide(
          LeaseStore.use((opened) => opened.read("jobs")),
          store
        )
      )
    )
    yield* Effect.promise(() => asked.promise)
    yield* TestClock.adjust("15 seconds")
    assert.include((yield* Fiber.join(reading)).message, "no answer within 15000 ms")
  })
)

it.live("another kind of server is not taken for an API server without the Lease", () =>
  Effect.gen(function* () {
    for (const status of [200, 404]) {
      const store = yield* storeAt((_, response) => response.writeHead(status).end("{}"))
      assert.strictEqual((yield* Effect.flip(store.read("jobs"))).reason._tag, "ProtocolViolation")
    }
  })
)

it.live.skipIf(!hasOpenssl)(
  "the pod's own API server is never asked through a proxy, though its address may be a public one",
  () =>
    Effect.gen(function* () {
      // No real resolver is asked: the name is unknown at first, so that it counts as public, and then leads to loopback.
      const { lookup } = dns
      const lookups = vi.spyOn(dns, "lookup").mockImplementation((_, ...rest) => lookup("127.0.0.1", ...rest))
      const { certificate: cert, files, key } = yield* selfSigned
      const reached: Array<string> = []
      const server = createTlsServer({ cert, key }).on("connection", () => reached.push("server"))
      const proxy = createServer().on("connect", (_, socket) => {
        reached.push("proxy")
        socket.end("HTTP/1.1 502 Bad Gateway\r\n\r\n")
      })
      const proxyUrl = `http://127.0.0.1:${yield* portOf(proxy)}`
      for (const name of ["https_proxy", "HTTPS_PROXY"]) vi.stubEnv(name, proxyUrl)
      vi.stubEnv("KUBERNETES_SERVICE_HOST", "api.example")
      vi.stubEnv("KUBERNETES_SERVICE_PORT", String(yield* portOf(server)))
      const tokenFile = join(yield* temporaryFolder, "token")
      writeFileSync(tokenFile, "token")
      lookups.mockImplementationOnce((_, __, answer) => answer(new Error("ENOTFOUND")))
      const store = yield* open({ tokenFile, caFile: files.certificate })
      yield* Effect.repeat(Effect.flip(store.read("jobs")), { until: () => reached.length > 0, times: 1 })
      assert.deepStrictEqual(reached, ["server"])
    })
)
