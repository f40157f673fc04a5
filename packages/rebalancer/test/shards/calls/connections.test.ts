/** The two ends of a connection, over streams in memory. */
import { duplexPair, PassThrough } from "node:stream"
import { setImmediate as nextTurn } from "node:timers/promises"
import { deserialize } from "node:v8"

import { Clock, Context, Effect } from "effect"
import { describe, expect, it, onTestFinished, vi } from "vitest"

import { Annotated } from "../../../src/shards/calls/Annotated.ts"
import { type Attempt, notMine, refuse, type Reply, type Send } from "../../../src/shards/calls/Attempt.ts"
import { readResponse, writeRequest, writeResponse } from "../../../src/shards/calls/callMessages.ts"
import { usePort } from "../../../src/shards/calls/callPort.ts"
import { makeFramedStream } from "../../../src/shards/calls/framedStream.ts"
import { addFrame, type Frame, writeBatch } from "../../../src/shards/calls/frames.ts"
import { serveConnection } from "../../../src/shards/calls/inboundConnection.ts"
import { makeOutboundConnection } from "../../../src/shards/calls/outboundConnection.ts"
import { decodeAnnotated, encodeValue, withoutJsonNotes } from "../../../src/shards/calls/values.ts"

const clock = Context.get(Context.empty(), Clock.Clock)
const timing = { clock, idleTimeoutMillis: 60_000 }
const attempt: Attempt = { name: "rooms", shard: 1, key: "é", from: "a", question: "1", waitMillis: 5 }

const connect = (deliver: Send, admits: (attempt: Attempt) => boolean = () => true) => {
  const [near, far] = duplexPair()
  // As at a port, a call to shards that are not there is refused.
  const known: Send = (asked, onReply) => (asked.name === "rooms" ? deliver(asked, onReply) : refuse(onReply, notMine))
  const inbound = serveConnection(far, { clock, deliver: known, admits, onClose() {} })
  const outbound = makeOutboundConnection(timing)
  outbound.open(near)
  onTestFinished(() => {
    inbound.destroy()
    outbound.destroy()
  })
  const call = (changes: Partial<Attempt> = {}) =>
    new Promise<Reply>((resolve) => outbound.send({ ...attempt, ...changes }, resolve))
  return { inbound, outbound, call, near }
}

const readAll = async (chunks: ReadonlyArray<Uint8Array>) => {
  const stream = new PassThrough()
  const frames: Array<Frame> = []
  const detail = await new Promise((onClose) => {
    makeFramedStream(stream, timing, { onFrame: (frame) => frames.push(frame), onDrain() {}, onClose })
    for (const chunk of chunks) stream.push(chunk)
    stream.push(null)
  })
  return { frames, detail }
}

it("frames are read wherever their bytes are cut", async () => {
  const frames: Array<Frame> = [
    { _tag: "Call", id: 2 ** 40, attempt },
    { _tag: "Ping" },
    { _tag: "Reply", id: 1, reply: { _tag: "Answered", value: Buffer.from([1, 2]) } },
    { _tag: "Reply", id: 2, reply: { _tag: "Retry", code: "starting", detail: "🙂" } }
  ]
  const batch = { parts: [], bytesMax: 0 }
  for (const frame of frames) addFrame(batch, frame)
  const bytes = writeBatch(batch)
  for (let cut = 1; cut < bytes.length; cut++)
    expect((await readAll([bytes.subarray(0, cut), bytes.subarray(cut)])).frames).toEqual(frames)
})

it.each([Buffer.alloc(9, 0xff), Buffer.alloc(9)])(
  "bytes that are no frame close the connection (%#)",
  async (bytes) => {
    expect((await readAll([bytes])).detail).toContain("unreadable frame")
  }
)

it("after an owner's goodbye, a call that had started is unknown and one that had not may be repeated", async () => {
  const deliver = vi.fn<Send>(() => () => false)
  const { call, inbound } = connect(deliver)
  const started = call()
  await vi.waitFor(() => expect(deliver).toHaveBeenCalled(), 60_000)
  const underWay = call()
  inbound.sayGoodbye()
  expect(await started).toMatchObject({ _tag: "Unknown" })
  expect(await underWay).toMatchObject({ _tag: "Retry" })
  expect(deliver).toHaveBeenCalledOnce()
})

it("a call may be repeated if its connection closes before the owner's end has taken it over", async () => {
  const [near] = duplexPair()
  const outbound = makeOutboundConnection(timing)
  outbound.open(near)
  const reply = new Promise((resolve) => outbound.send(attempt, resolve))
  await nextTurn()
  near.destroy()
  expect(await reply).toMatchObject({ _tag: "Retry" })
})

it("a port whose shards have stopped still accepts connections, and says goodbye", async () => {
  let onStream
  const accept = (given) =>
    Effect.acquireRelease(
      Effect.sync(() => void (onStream = given)),
      () => Effect.sync(() => (onStream = undefined))
    )
  const streams = { port: {}, keyId: () => undefined, accept }
  await Effect.runPromise(
    Effect.scoped(usePort({ name: "rooms", streams, deliver: vi.fn<Send>(), idleTimeoutMillis: 1000 }))
  )
  const [near, far] = duplexPair()
  onStream(far, { from: "a" })
  const { frames } = await readAll(await near.toArray())
  far.destroy()
  expect(frames.at(-1)).toEqual({ _tag: "Goodbye" })
})

it("the late answer to a cancelled call is not taken for that of the next", async () => {
  const replies: Array<(reply: Reply) => void> = []
  const { call, outbound } = connect((_, onReply) => (replies.push(onReply), () => false))
  const cancel = outbound.send(attempt, () => {})
  await vi.waitFor(() => expect(replies).toHaveLength(1), 60_000)
  cancel()
  const next = call()
  replies[0]({ _tag: "Answered", value: "1" })
  await vi.waitFor(() => expect(replies).toHaveLength(2), 60_000)
  replies[1]({ _tag: "Answered", value: "2" })
  expect(await next).toEqual({ _tag: "Answered", value: "2" })
})

it("a connection that is no longer trusted takes no more calls, and still brings earlier answers", async () => {
  const replies: Array<(reply: Reply) => void> = []
  const deliver: Send = (_, onReply) => {
    replies.push(onReply)
    return () => false
  }
  const { call, outbound } = connect(deliver, ({ key }) => key !== attempt.key)
  const earlier = call({ key: "earlier" })
  expect(await call()).toMatchObject({ _tag: "Retry" })
  expect(outbound.isUsable()).toBe(false)
  await vi.waitFor(() => expect(replies).toHaveLength(1), 60_000)
  replies[0]({ _tag: "Answered", value: "2" })
  expect(await earlier).toEqual({ _tag: "Answered", value: "2" })
})

it("an owner makes no further answers for a caller that does not read", async () => {
  const deliver = vi.fn<Send>((_, onReply) => {
    onReply({ _tag: "Answered", value: new Uint8Array(1024 * 1024) })
    return () => false
  })
  const { call, near } = connect(deliver)
  await call()
  near.pause()
  const calls = Array.from({ length: 30 }, () => call())
  for (let turn = 0; turn < 100; turn++) await nextTurn()
  expect(deliver.mock.calls.length).toBeLessThan(6)
  near.resume()
  expect(await Promise.all(calls)).toHaveLength(30)
})

const context = { label: [1_700_000_000_000, 2], span: { traceId: "a1", spanId: "b2", sampled: false } }

it("a call brings its label and its span to the owner", async () => {
  const deliver = vi.fn<Send>((_, onReply) => refuse(onReply, notMine))
  await connect(deliver).call(context)
  expect(deliver.mock.calls[0][0]).toMatchObject(context)
})

it("an owner greets with the version that a caller of 2.0 looks for", async () => {
  const [near, far] = duplexPair()
  onTestFinished(serveConnection(far, { clock, deliver: vi.fn<Send>(), admits: () => true, onClose() {} }).destroy)
  let received = ""
  near.on("data", (chunk) => (received += chunk))
  await vi.waitFor(() => expect(received).toContain('["Hello",2]'), 60_000)
})

/** Answers with this value, or else with the request. */
const answering =
  (value?: Attempt["question"]): Send =>
  ({ question }, onReply) => (onReply({ _tag: "Answered", value: value ?? question }), () => false)

/** V8 may write equal values as different bytes, so the test decodes them. */
const readV8 = (encoded) => {
  const bytes = Buffer.from(encoded)
  const mark = "\0coterie:notes:1"
  expect(bytes.subarray(-mark.length).toString()).toBe(mark)
  const end = bytes.length - mark.length - 4
  const start = end - bytes.readUInt32BE(end)
  return [deserialize(bytes.subarray(0, start)), deserialize(bytes.subarray(start, end))]
}

describe("a value with notes", () => {
  const value = { at: "1970-01-01T00:00:00.000Z", text: "two\nlines" }
  const notes = [{}, { at: ["DateTimeUtc"] }]
  const question = encodeValue(new Annotated(value, notes))

  it("travels as JSON both ways over a connection", async () => {
    expect(question).toBeTypeOf("string")
    expect(await connect(answering()).call({ question })).toEqual({ _tag: "Answered", value: question })
  })

  it("travels in V8's format in a request that is a message, and arrives whole in the response", () => {
    expect(readV8(Buffer.from(writeRequest({ ...attempt, question }).encoded, "base64"))).toEqual([value, notes])
    expect(readResponse(writeResponse({ _tag: "Answered", value: question })).value).toBe(question)
  })

  it("is read from a response in V8's format, as an owner of 2.0 sends it", () => {
    const reply = readResponse(writeResponse({ _tag: "Answered", value: withoutJsonNotes(question) }))
    expect(decodeAnnotated(reply.value)).toEqual(new Annotated(value, notes))
  })
})
