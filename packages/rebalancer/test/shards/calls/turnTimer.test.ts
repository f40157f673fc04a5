import { performance } from "node:perf_hooks"

import { expect, it, onTestFinished, vi } from "vitest"

import { untilNextTurn } from "../../../src/shards/calls/turnTimer.ts"

it("of a thousand loops that wait for their turn, each is woken about once", async () => {
  let nowMillis = performance.now()
  const clock = vi.spyOn(performance, "now").mockImplementation(() => nowMillis)
  onTestFinished(() => clock.mockRestore())
  let waits = 0
  const step = async () => {
    for (let turn = untilNextTurn(); turn !== undefined; turn = untilNextTurn(), waits++) await turn
    nowMillis += 1
  }
  await Promise.all(Array.from({ length: 1000 }, step))
  expect(waits).toBeGreaterThan(900)
  expect(waits).toBeLessThan(1200)
})
