import dns from "node:dns"
import { once } from "node:events"
import { createServer } from "node:http"

import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { afterEach, beforeEach, expect, vi } from "vitest"

import { makeHttpPool } from "../../src/platform/httpPool.ts"
import { addressesOf, lookup } from "../../src/platform/sharedLookup.ts"
import { resolveSeed } from "../../src/transport/seedNames.ts"

/** The lookups that wait for the test's answer. */
let asked: Array<(error: object | null, found?: ReadonlyArray<dns.LookupAddress>) => void>
let name: string
let count = 0

beforeEach(() => {
  asked = []
  name = `n${++count}.lookup.test`
  const { lookup: real } = dns
  vi.spyOn(dns, "lookup").mockImplementation((host, options, answer) =>
    host === name ? asked.push(answer) : real("127.0.0.1", options, answer)
  )
})
afterEach(() => void vi.restoreAllMocks())

const v4 = (address: string) => [{ address, family: 4 }]

/** Ends the oldest lookup, with an address or an error's code. */
const end = async (result: string) => {
  if (result.startsWith("E")) asked.shift()({ code: result })
  else asked.shift()(null, v4(result))
  await new Promise(setImmediate)
}
const resolveTo = async (result: string) => (await Promise.all([addressesOf(name), end(result)]))[0]

it("follows a name that moves", async () => {
  await resolveTo("10.0.0.1")
  assert.deepStrictEqual(await resolveTo("10.0.0.2"), v4("10.0.0.2"))
})

it("takes the last addresses while a lookup is slow, and its answer afterwards", async () => {
  await resolveTo("10.0.0.1")
  for (const _ of [1, 2, 3]) assert.deepStrictEqual(await addressesOf(name), v4("10.0.0.1"))
  assert.lengthOf(asked, 1)
  await end("10.0.0.2")
  assert.deepStrictEqual(await addressesOf(name), v4("10.0.0.2"))
})

it("keeps the last addresses after a timeout, and forgets them when the name is deleted", async () => {
  await resolveTo("10.0.0.1")
  await addressesOf(name)
  await end("EAI_AGAIN")
  assert.deepStrictEqual(await addressesOf(name), v4("10.0.0.1"))
  await end("ENOTFOUND")
  const answer = addressesOf(name)
  // A known name that is asked later gives up later, so the first one has had its time.
  name = `other.${name}`
  const other = addressesOf(name)
  asked.pop()(null, v4("10.0.0.9"))
  await other
  await addressesOf(name)
  await Promise.all([expect(answer).rejects.toEqual({ code: "ENOTFOUND" }), end("ENOTFOUND")])
})

const ask = (options: dns.LookupOptions) => new Promise((done) => lookup(name, options, (...all) => done(all)))

it("gives a connection the addresses of the IP version that it asks for", async () => {
  const answers = Promise.all([ask({}), ask({ all: true, family: 4 }), ask({ family: 6 })])
  await end("10.0.0.1")
  expect(await answers).toMatchObject([
    [null, "10.0.0.1", 4],
    [null, v4("10.0.0.1")],
    [{ code: "ENOTFOUND" }, ""]
  ])
})

it.live("requests to a peer whose name does not resolve share one lookup", () =>
  Effect.gen(function* () {
    const server = createServer((_, response) => response.end("hello")).listen(0, "127.0.0.1")
    yield* Effect.addFinalizer(() => Effect.sync(() => server.close()))
    yield* Effect.promise(() => once(server, "listening"))
    const send = yield* makeHttpPool({ connections: 32 })
    const origin = new URL(`http://${name}:${server.address().port}`)
    const request = send({ origin, method: "GET", path: "/", headers: {}, body: undefined, answerBytesMax: 100 })
    for (const _ of [1, 2, 3]) yield* Effect.timeoutOption(request, "5 millis")
    assert.lengthOf(asked, 1)
    const [{ body }] = yield* Effect.all([request, Effect.promise(() => end("127.0.0.1"))], { concurrency: 2 })
    assert.strictEqual(body, "hello")
  })
)

it.effect("a seed keeps the addresses that a connection's hints leave out", () =>
  Effect.gen(function* () {
    const both = [...v4("127.0.0.1"), { address: "::1", family: 6 }]
    vi.mocked(dns.lookup).mockImplementation((_, { hints }, answer) => answer(null, hints ? both.slice(1) : both))
    void ask({ all: true })
    assert.deepStrictEqual(yield* resolveSeed(`${name}:7946`), ["127.0.0.1:7946", "[::1]:7946"])
  })
)
