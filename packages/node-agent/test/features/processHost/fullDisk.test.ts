import { assert, it } from "@effect/vitest"

import {
  afterFullPoll,
  afterPollWithRoom,
  neverFull,
  whyWaiting
} from "../../../src/features/processHost/core/fullDisk.ts"

const stopped = new Map([
  ["large", 400],
  ["small", 100]
])
const full = afterFullPoll(neverFull, stopped, 0)
const withRoom = (state, freeBytes, now, isStarting = false) =>
  afterPollWithRoom(state, { totalBytes: 1000, freeBytes }, isStarting, now)
const waiting = (state) => [...state.waiting.keys()].join(" ")

it("replicas start after a pause, one at a time, the smallest first, each with the room that it needs", () => {
  assert.strictEqual(waiting(withRoom(full, 900, 1999)), "large small")
  assert.strictEqual(waiting(withRoom(full, 99, 2000)), "large small")
  const first = withRoom(full, 900, 2000)
  assert.strictEqual(waiting(first), "large")
  assert.strictEqual(waiting(withRoom(first, 900, 9000, true)), "large")
  assert.strictEqual(waiting(withRoom(first, 399, 9000)), "large")
  assert.strictEqual(waiting(withRoom(first, 400, 9000)), "")
  assert.strictEqual(waiting(withRoom(first, 400, 32_000, true)), "")
})

it("a replica that can never have twice its size free is tried in the end", () => {
  const huge = afterFullPoll(neverFull, new Map([["huge", 1200]]), 0)
  assert.strictEqual(waiting(withRoom(huge, 400, 299_000)), "huge")
  assert.strictEqual(waiting(withRoom(huge, 99, 300_000)), "huge")
  assert.strictEqual(waiting(withRoom(huge, 400, 300_000)), "")
})

it("the pause doubles only when a start has filled the disk again, and is forgotten after a calm time", () => {
  assert.strictEqual(afterFullPoll(withRoom(full, 50, 3000), stopped, 3500).pauseMillis, 2000)
  const again = afterFullPoll(withRoom(full, 900, 2000), stopped, 2500)
  assert.strictEqual(afterFullPoll(again, stopped, 3000).pauseMillis, 4000)
  assert.strictEqual(afterFullPoll(withRoom(again, 900, 7000), stopped, 700_000).pauseMillis, 2000)
})

it("no new replica starts on a full disk", () => {
  assert.isString(whyWaiting(full, "new"))
  assert.isUndefined(whyWaiting(withRoom(full, 50, 500), "new"))
})
