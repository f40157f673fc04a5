import { performance } from "node:perf_hooks"
import { setImmediate as nextTurn } from "node:timers/promises"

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
