import { performance } from "node:perf_hooks"
import { setImmediate as nextTurn } from "node:timers/promises"

import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import { expect, it, onTestFinished, vi } from "vitest"

import { streamHandler } from "../../../src/shards/streams/streamHandler.ts"

const open = (owner) => (owner.receive({ _tag: "End" }), { receive() {} })
const run = { attempt: { channel: { kind: "stream", open } }, onLeaving() {}, answer() {}, end() {} }

/** Opens streams at once. Each takes 1 ms to start, by a clock that otherwise stands still. */
const openAtOnce = (count: number) => {
  let nowMillis = performance.now()
  const clock = vi.spyOn(performance, "now").mockImplementation(() => nowMillis)
  onTestFinished(() => clock.mockRestore())
  const started: Array<string> = []
  const handler = streamHandler(async function* ({ key }) {
    nowMillis += 1
    started.push(key)
    yield* []
  })
  return { started, closes: Array.from({ length: count }, (_, key) => handler({ key: `${key}` }, run)) }
}

it("streams that open together start in several turns of the event loop", async () => {
  const { started } = openAtOnce(200)
  await nextTurn()
  expect(started.length).toBeLessThan(50)
  await vi.waitFor(() => expect(started).toHaveLength(200), 60_000)
})

it("a stream that is closed while it waits for its turn does not start", async () => {
  const { closes, started } = openAtOnce(200)
  await nextTurn()
  closes[100]()
  await vi.waitFor(() => expect(started).toContain("199"), 60_000)
  expect(started).not.toContain("100")
})

const pass = (time) => Effect.all([Effect.promise(() => nextTurn()), TestClock.adjust(time)])

it("the owner closes a stream whose reader's process gives no credit, as when that is paused", () =>
  Effect.gen(function* () {
    const replies = []
    let hasEnded = false
    const handler = streamHandler(async function* () {
      try {
        for (;;) yield "x".repeat(100_000)
      } finally {
        hasEnded = true
      }
    })
    handler({ key: "hall" }, { ...run, clock: yield* Clock.Clock, end: ({ code }) => replies.push(code) })
    yield* Effect.replicateEffect(pass("6 seconds"), 10)
    expect(replies).toEqual([])
    yield* Effect.replicateEffect(pass("6 seconds"), 10)
    expect([replies, hasEnded]).toEqual([["ownerLost"], true])
  }).pipe(Effect.provide(TestClock.layer()), Effect.runPromise))
