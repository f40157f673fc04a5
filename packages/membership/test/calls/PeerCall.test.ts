import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Schema } from "effect"
import { TestClock } from "effect/testing"

import { PeerCall } from "../../src/index.ts"
import { startCluster } from "../support/cluster.ts"
import { isolated } from "../support/isolated.ts"

class Empty extends Schema.TaggedError<Empty>()("Empty", { shelf: Schema.String }) {}

const Order = Schema.Struct({ count: Schema.Natural })
const double = PeerCall.make({ name: "double", request: Order, reply: Schema.Int })
const take = PeerCall.make({ name: "take", request: Order, reply: Schema.Int, error: Empty })
const ping = PeerCall.make({ name: "ping", timeout: "5 seconds" })

const pair = Effect.map(startCluster(["a", "b"]), ({ members }) => ({
  a: members.a.calls,
  b: members.b.calls,
  raw: (name: string, payload: Schema.Json) => members.a.calls.call("b", { name, payload, timeout: "1 second" })
}))

it.effect("a reply that cannot fail travels bare", () =>
  Effect.gen(function* () {
    const { a, b, raw } = yield* pair
    yield* double.serve(b, ({ count }, from) => Effect.succeed(from === "a" ? 2 * count : 0))
    assert.strictEqual(yield* double.call(a, "b", { count: 4 }), 8)
    assert.strictEqual(yield* raw("double", { count: 4, ofLaterRelease: true }), 8)
  }).pipe(isolated)
)

it.effect("the handler's error reaches the caller, in the envelope of a Result", () =>
  Effect.gen(function* () {
    const { a, b, raw } = yield* pair
    yield* take.serve(b, ({ count }) => (count > 1 ? Effect.fail(new Empty({ shelf: "top" })) : Effect.succeed(1)))
    assert.instanceOf(yield* Effect.flip(take.call(a, "b", { count: 2 })), Empty)
    assert.deepStrictEqual(yield* raw("take", { count: 1 }), { _tag: "Success", success: 1 })
    assert.deepStrictEqual(yield* raw("take", { count: 2 }), {
      _tag: "Failure",
      failure: { _tag: "Empty", shelf: "top" }
    })
  }).pipe(isolated)
)

it.effect("a call without schemas sends null and accepts anything, on both sides", () =>
  Effect.gen(function* () {
    const { a, b, raw } = yield* pair
    yield* ping.serve(b, () => Effect.succeed("not sent"))
    assert.isNull(yield* raw("ping", { ofLaterRelease: true }))

    const received: Array<Schema.Json> = []
    yield* a.answer("ping", (_, payload) => Effect.sync(() => received.push(payload)))
    assert.isUndefined(yield* ping.call(b, "a"))
    assert.deepStrictEqual(received, [null])
  }).pipe(isolated)
)

it.effect("a request or a reply that does not fit its schema fails the call", () =>
  Effect.gen(function* () {
    const { a, b } = yield* pair
    yield* b.answer("double", () => Effect.succeed("eight"))
    const kindFor = (count: number) => Effect.map(Effect.flip(double.call(a, "b", { count })), ({ kind }) => kind)
    assert.strictEqual(yield* kindFor(-1), "bad_message")
    assert.strictEqual(yield* kindFor(4), "unreadable")
  }).pipe(isolated)
)

it.effect("an unreadable request is refused, unless onUnreadable answers it", () =>
  Effect.gen(function* () {
    const { b, raw } = yield* pair
    yield* double.serve(b, () => Effect.succeed(1))
    yield* take.serve(
      b,
      () => Effect.succeed(1),
      () => Effect.succeed(0)
    )
    assert.strictEqual((yield* Effect.flip(raw("double", "four"))).kind, "refused")
    assert.deepStrictEqual(yield* raw("take", "four"), { _tag: "Success", success: 0 })
  }).pipe(isolated)
)

it.effect("the timeout of one call replaces the declared timeout", () =>
  Effect.gen(function* () {
    const { a, b } = yield* pair
    yield* ping.serve(b, () => Effect.sleep("3 seconds"))
    const patient = yield* Effect.forkChild(ping.call(a, "b"))
    const hasty = yield* Effect.forkChild(Effect.flip(ping.call(a, "b", undefined, { timeout: "2 seconds" })))
    yield* TestClock.adjust("3 seconds")
    yield* Fiber.join(patient)
    assert.strictEqual((yield* Fiber.join(hasty)).kind, "timeout")
  }).pipe(isolated)
)
