import { isDeepStrictEqual } from "node:util"
import { deserialize } from "node:v8"
import { runInNewContext } from "node:vm"

import { Option } from "effect"
import { assert, expect, it, onTestFinished } from "vitest"

import { readRequest, writeRequest } from "../../../src/shards/calls/callMessages.ts"
import { copyValue, decodeThrown, decodeValue, encodeThrown, encodeValue } from "../../../src/shards/calls/values.ts"
import { testShards } from "../../../src/testShards.ts"

// A Node that writes version 16 (nodejs/node#63475) can read the calls of older ones, but they refuse its calls. Before
// we support such a Node, `encodeValue` must write a format that both read, or calls break in a rolling upgrade.
it("writes version 15 of V8's format, which every supported Node can read", () => {
  assert.deepStrictEqual(encodeValue(new Map()).slice(0, 2), Buffer.of(0xff, 15))
})

class Money {
  #cents = 4711
  format() {
    return `${this.#cents} cents`
  }
}
const hidden = new WeakMap()
class Account {
  id = 1
  get balance() {
    return hidden.get(this)
  }
}
class Order {
  id = 1
  total() {
    return this.#price()
  }
  #price() {
    return this.id
  }
}

const lossy = {
  URL: new URL("https://shop.example/4711"),
  URLSearchParams: new URLSearchParams("order=4711"),
  Headers: new Headers({ order: "4711" }),
  Blob: new Blob(["4711"]),
  Instant: Temporal.Instant.fromEpochMilliseconds(4711),
  Money: Object.assign(new Money(), { currency: "EUR" }),
  Subclass: new (class Subclass extends Money {})(),
  Account: new Account(),
  Object: Option.some(1),
  Map: Object.assign(new Map(), { total: 1 })
}

it.each(Object.entries(lossy))("refuses an instance of %s, wherever it is", (name, value) => {
  assert.throws(() => encodeValue({ items: [value] }), `the instance of ${name} at ["items"]["0"] could not be cloned`)
  for (const within of [value, new Map([[1, value]]), new Set([value]), Object.assign([], { value })])
    for (const send of [encodeValue, copyValue]) assert.throws(() => send(within), "could not be cloned")
})

const cycle = { list: [] }
cycle.list.push(cycle)

it.each([
  ["an array with fields", { rows: Object.assign([1, 2], { count: 2 }) }],
  ["a match", /(?<id>\d+)/.exec("order 4711")],
  ["a cycle", cycle],
  ["built-in containers", [new Date(1), new Map([[1, new Set([/a/])]]), Uint8Array.of(1), new ArrayBuffer(1), 1n]],
  ["values of another realm", runInNewContext("({ list: [1], at: new Date(1), map: new Map([[1, {}]]) })")],
  ["the fields of an instance", new Order()]
])("keeps %s, also as a message", (_, value) => {
  const message = readRequest(
    "a",
    writeRequest({ name: "n", shard: 0, key: "", waitMillis: 0, question: encodeValue(value) })
  )
  for (const copy of [copyValue(value), decodeValue(message.question)])
    assert.isTrue(isDeepStrictEqual(copy, structuredClone(value)))
})

it("keeps the fields of an error within a value, and leaves out those that cannot be sent", () => {
  const cause = Object.assign(new Error("refused"), { name: "DbError", code: "23505", url: lossy.URL })
  const request = { response: {}, abort() {} }
  request.response.request = request
  Object.assign(cause, { request, response: request.response })
  const error = new AggregateError([cause], "failed", { cause })
  const encoded = encodeValue({ error })
  for (const copy of [decodeValue(encoded).error, decodeThrown(encodeThrown(error))]) {
    assert.strictEqual(copy.name, "AggregateError")
    for (const within of [copy.cause, copy.errors[0]]) {
      assert.instanceOf(within, Error)
      assert.deepStrictEqual(Object.entries(within), [
        ["name", "DbError"],
        ["code", "23505"]
      ])
    }
  }
  // As a process of 2.0 reads it.
  assert.strictEqual(deserialize(encoded).error.cause.message, "refused")
})

const give = (question) => (question === "give" ? lossy.URL : 0)

it("refuses such a value in calls, replies, streams and reads, at the owner and at another host", async () => {
  const cluster = await testShards({
    shards: 1,
    hosts: 2,
    logger: { info() {}, warn() {}, error() {} },
    state: { open: () => 0, catchUp: () => 0, read: (_, { question }) => give(question) },
    run: (_, { answer, stream }) => {
      answer(({ question }) => give(question))
      stream(async function* ({ question }) {
        yield give(question)
      })
    }
  })
  onTestFinished(() => cluster.stop())
  for (const host of cluster.hosts)
    for (const send of [host.call, host.read, (...asked) => Array.fromAsync(host.subscribe(...asked))]) {
      await expect(send("key", lossy.URL)).rejects.toMatchObject({ code: "invalidQuestion" })
      await expect(send("key", "give")).rejects.toMatchObject({ code: "invalidAnswer" })
    }
})
