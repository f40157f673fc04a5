/** What a node pushes over a stream that it opened. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"

import type { StreamMessage } from "../../src/swim/core/wire/streamCodec.ts"
import { ask } from "../../src/swim/outboundTalk.ts"
import { drawInstance } from "../../src/swim/seal/frameTrust.ts"
import { answerStream } from "../../src/swim/seal/streamSeal.ts"
import { sealing } from "../support/sealing.ts"
import { entriesOf, makeFarEnd, streamNet } from "../support/streamNet.ts"
import { recordOf } from "./core/swimWorld.ts"

/** A stream to `b`, which has heard the first message. */
const talking = Effect.gen(function* () {
  const net = yield* streamNet
  const instance = drawInstance()
  const end = answerStream(sealing({ instance }).trust, recordOf("b", { instance }))
  const { next, write } = makeFarEnd<StreamMessage>((bytes) => {
    const received = end.receive(bytes)
    return "_tag" in received ? assert.fail(received.detail) : received
  })
  const ends: Array<string> = []
  const stream = { write, end: () => void ends.push("end"), destroy: () => void ends.push("destroy") }
  let onBytes: ((bytes: Uint8Array) => void) | undefined
  const connect: typeof net.transport.connect = (_, handler) => {
    onBytes = (bytes) => handler.onBytes(bytes)
    return stream
  }
  const talk = ask(
    { ...net, transport: { ...net.transport, connect } },
    {
      address: "b:1",
      timeoutMillis: 1000,
      first: { _tag: "Gossip" },
      hear: () => void ends.push("heard"),
      fail: (detail) => void ends.push(detail)
    }
  )
  yield* next
  return { ends, next, talk, answer: () => onBytes?.(end.seal({ _tag: "Gossip" })) }
})

describe("a large push", () => {
  it.effect("goes out by 500 entries, each when those before have left, and ends the stream", () =>
    Effect.gen(function* () {
      const { ends, next, talk } = yield* talking
      const entries = entriesOf(1201)
      talk.push(entries)
      const heard = [yield* next, yield* next, yield* next].map((parts) =>
        parts.map((part) => (part._tag === "SyncPush" ? part : assert.fail(part._tag)))
      )
      assert.deepStrictEqual(
        heard.map((parts) => parts.map((part) => [part.entries.length, part.last])),
        [[[500, false]], [[500, false]], [[201, true]]]
      )
      assert.deepStrictEqual(
        heard.flat().flatMap((part) => part.entries),
        entries
      )
      assert.lengthOf(yield* next, 0)
      assert.deepStrictEqual(ends, ["end"])
    })
  )

  it.effect("is given up when its reader stops taking it, and hears nothing meanwhile", () =>
    Effect.gen(function* () {
      const { answer, ends, next, talk } = yield* talking
      talk.push(entriesOf(1201))
      answer()
      yield* TestClock.adjust("10 seconds")
      assert.deepStrictEqual(ends, ["destroy", "b:1: no answer within 10000 ms"])
      assert.lengthOf(yield* next, 1)
      assert.lengthOf(yield* next, 0)
    })
  )
})
