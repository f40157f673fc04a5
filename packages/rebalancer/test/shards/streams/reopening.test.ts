/** What a stream keeps when it opens again. */
import { once } from "node:events"
import { setImmediate as nextTurn } from "node:timers/promises"

import { expect, it, onTestFinished } from "vitest"

import { testShards } from "../../../src/testShards.ts"

it("the next owner gets the question as it was asked, though the reader has changed its object", async () => {
  const { hosts, stop } = await testShards<{ topic: string }, string>({
    shards: 1,
    hosts: 2,
    run: (_, { host, stream }) =>
      stream(async function* ({ question, signal }) {
        yield `${question.topic} at ${host}`
        await once(signal, "abort")
      })
  })
  onTestFinished(stop)
  const [owner, reader] = hosts
  const question = { topic: "bids" }
  const items = reader.subscribe("key", question)[Symbol.asyncIterator]()
  expect((await items.next()).value).toBe("bids at host-1")
  question.topic = "chat"
  await owner.drain()
  expect((await items.next()).value).toBe("bids at host-2")
})

it("a stream outlasts a reload of the state, though its generator returns at the signal of `run`", async () => {
  let opened = 0
  let isLogCut = false
  const { hosts, stop } = await testShards({
    shards: 1,
    hosts: 1,
    logger: { info() {}, warn() {}, error() {} },
    state: {
      open: () => ++opened,
      catchUp: (state) => (state === 1 && isLogCut ? "reopen" : 0),
      read: () => null
    },
    run: async (_, { signal, state, stream }) => {
      stream(async function* () {
        yield state
        await once(signal, "abort")
      })
      await once(signal, "abort")
      await nextTurn()
    }
  })
  onTestFinished(stop)
  const items = hosts[0].subscribe("key", null)[Symbol.asyncIterator]()
  expect(await items.next()).toEqual({ done: false, value: 1 })
  isLogCut = true
  await hosts[0].read("key", null)
  expect(await items.next()).toEqual({ done: false, value: 2 })
})
