import { TestCluster } from "@coterie/election/testing"
import { PeerCalls } from "@coterie/membership"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, type Schema } from "effect"

import type { Reply, Send } from "../../../src/shards/calls/Attempt.ts"
import { useMessageCalls } from "../../../src/shards/calls/messageCalls.ts"
import { encodeValue } from "../../../src/shards/calls/values.ts"
import { until } from "../../support/shardProcesses.ts"

const name = "shards.question"

const startPair = Effect.fnUntraced(function* (deliver: Send) {
  const cluster = yield* TestCluster.make({
    membership: "heartbeats",
    nodes: ["owner", "caller"],
    layer: () => Layer.empty
  })
  const ownerCalls = yield* cluster.run("owner", Effect.service(PeerCalls))
  const { sendTo } = yield* cluster.run("caller", useMessageCalls("rooms", deliver))
  return { ownerCalls, send: sendTo("owner") }
})

const ask = Effect.fnUntraced(function* (
  question: unknown,
  owner: (payload: Schema.Json) => Effect.Effect<Schema.Json>
) {
  const { ownerCalls, send } = yield* startPair(() => () => true)
  yield* ownerCalls.answer(name, (_, payload) => owner(payload))
  const attempt = {
    name: "rooms",
    shard: 0,
    key: "k",
    from: "caller",
    question: encodeValue(question),
    waitMillis: 0
  }
  return yield* Effect.callback<Reply>((resume) => void send(attempt, (reply) => resume(Effect.succeed(reply))))
})

it.effect("a request above 64 KiB is not run", () =>
  Effect.gen(function* () {
    assert.include(yield* ask("x".repeat(70_000), () => Effect.never), { _tag: "NotRun", code: "invalidQuestion" })
  })
)

it.effect("an owner that fails, or sends no frame, is not asked again, because its handler may have run", () =>
  Effect.gen(function* () {
    for (const response of [Effect.die("no reply"), Effect.succeed({ _tag: "Other" })])
      assert.include(yield* ask(null, () => response), { _tag: "Unknown", code: "invalidAnswer" })
  })
)

it.effect("a message does not outlast its call by much, because it holds a place that renewals need", () =>
  Effect.gen(function* () {
    const { ownerCalls, send } = yield* startPair(() => () => true)
    yield* ownerCalls.answer(name, () => Effect.never)
    const replies: Array<Reply> = []
    const attempt = { name: "rooms", shard: 0, key: "k", from: "caller", question: "1", waitMillis: 0 }
    send({ ...attempt, timeoutMillis: 1000 }, (reply) => replies.push(reply))
    assert.isBelow(yield* until(() => replies.length > 0, "the message to time out"), 1200)
  })
)

describe("a message between two processes", () => {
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
