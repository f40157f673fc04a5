/** Calls with a process of an earlier release, which is played here by its messages. */
import { TestCluster } from "@coterie/election/testing"
import { PeerCalls } from "@coterie/membership"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, type Schema } from "effect"

import { refuse, type Reply, type Send } from "../../../src/shards/calls/Attempt.ts"
import { useMessageCalls } from "../../../src/shards/calls/messageCalls.ts"
import { encodeThrown, encodeValue } from "../../../src/shards/calls/values.ts"
import { until } from "../../support/shardProcesses.ts"

const name = "shards.question"

const startPair = Effect.fnUntraced(function* (deliver: Send) {
  const cluster = yield* TestCluster.make({ membership: "heartbeats", nodes: ["old", "new"], layer: () => Layer.empty })
  const earlier = yield* cluster.run("old", Effect.service(PeerCalls))
  const { sendTo } = yield* cluster.run("new", useMessageCalls("rooms", deliver))
  return { earlier, send: sendTo("old") }
})

const ask = Effect.fnUntraced(function* (
  question: unknown,
  owner: (payload: Schema.Json) => Effect.Effect<Schema.Json>
) {
  const { earlier, send } = yield* startPair(() => () => true)
  yield* earlier.answer(name, (_, payload) => owner(payload))
  const attempt = {
    name: "rooms",
    shard: 0,
    key: "k",
    from: "new",
    question: encodeValue(question),
    waitMillis: 0
  }
  return yield* Effect.callback<Reply>((resume) => void send(attempt, (reply) => resume(Effect.succeed(reply))))
})

const echo = (payload: { question?: Schema.Json }) =>
  Effect.succeed("question" in payload ? { _tag: "Answered", answer: payload.question } : { _tag: "NotMine" })

describe("an owner of an earlier release", () => {
  it.effect("answers JSON, and other questions are not run", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* ask({ say: 1 }, echo), { _tag: "Answered", value: '{"say":1}' })
      for (const question of [new Date(), "x".repeat(70_000)])
        assert.include(yield* ask(question, echo), { _tag: "NotRun", code: "invalidQuestion" })
    })
  )

  it.effect("is not asked again when it refuses after its handler has run", () =>
    Effect.gen(function* () {
      assert.include(yield* ask(null, () => Effect.die("the answer has an undefined field")), {
        _tag: "Unknown"
      })
    })
  )
})

it.effect("a message does not outlast its call by much, because it holds a place that renewals need", () =>
  Effect.gen(function* () {
    const { earlier, send } = yield* startPair(() => () => true)
    yield* earlier.answer(name, () => Effect.never)
    const replies: Array<Reply> = []
    const attempt = { name: "rooms", shard: 0, key: "k", from: "new", question: "1", waitMillis: 0 }
    send({ ...attempt, timeoutMillis: 1000 }, (reply) => replies.push(reply))
    assert.isBelow(yield* until(() => replies.length > 0, "the message to time out"), 1200)
  })
)

describe("a caller of an earlier release", () => {
  it.effect.each([
    [{ _tag: "Answered", value: encodeValue([1]) }, "Answered"],
    [{ _tag: "Answered", value: encodeValue({ coupon: undefined }) }, "Broken"],
    [{ _tag: "Threw", value: encodeThrown(new Error("no")) }, "Broken"],
    [{ _tag: "Unknown", code: "ownerLost", detail: "" }, "Broken"],
    [{ _tag: "NotRun", code: "overloaded", detail: "" }, "NotMine"]
  ] as const)("may ask again only when nothing ran (%#)", ([reply, expected]) =>
    Effect.gen(function* () {
      const { earlier } = yield* startPair((_, onReply) => refuse(onReply, reply))
      const payload = { name: "rooms", shard: 0, key: "k", question: null }
      assert.include(yield* earlier.call("new", { name, payload, timeout: "5 seconds" }), { _tag: expected })
    })
  )
})

describe("a message between two processes of this release", () => {
  const attempt = { name: "rooms", shard: 0, key: "k", from: "a", question: "1", waitMillis: 0 }
  const start = Effect.fnUntraced(function* (deliver: Send) {
    const cluster = yield* TestCluster.make({ nodes: ["a", "b"], layer: () => Layer.empty })
    yield* cluster.run("b", useMessageCalls("rooms", deliver))
    return { cluster, ...(yield* cluster.run("a", useMessageCalls("rooms", deliver))) }
  })

  it.effect("brings the call's label and span, unless only the request fits the limit", () =>
    Effect.gen(function* () {
      const context = { label: [5, 0], span: { traceId: "a".repeat(32), spanId: "b".repeat(16), sampled: true } }
      const seen = []
      const { cluster, sendTo } = yield* start(({ label, span }) => (seen.push({ label, span }), () => true))
      for (const question of ["1", encodeValue("x".repeat(65_450))])
        sendTo("b")({ ...attempt, ...context, question }, () => undefined)
      yield* cluster.until(Effect.sync(() => seen.length === 2))
      assert.sameDeepMembers(seen, [context, { label: undefined, span: undefined }])
    })
  )

  it.effect("is taken back when its shard has moved, but only while it waits for its turn", () =>
    Effect.gen(function* () {
      let started = 0
      const { cluster, recall, sendTo } = yield* start(() => (started++, () => true))
      const replies = []
      for (let index = 0; index < 35; index++) sendTo("b")(attempt, ({ _tag }) => replies.push(_tag))
      yield* cluster.until(Effect.sync(() => started === 32))
      recall(() => true)
      assert.deepStrictEqual(replies, ["Retry", "Retry", "Retry"])
    })
  )
})
