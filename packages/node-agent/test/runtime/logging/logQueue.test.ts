import { assert, describe, expect, it } from "@effect/vitest"

import { makeLogQueue } from "../../../src/runtime/logging/logQueue.ts"

/** A queue whose output takes `room` more bytes, and then fails with this code. */
const queueOn = (code: string, room = 0) => {
  const output = { room, text: "", failures: 0, recovered: 0, dropped: { audit: 0, other: 0 } }
  const queue = makeLogQueue({
    write: async (bytes) => {
      if (output.room === 0) throw Object.assign(new Error(code), { code, failure: output.failures++ })
      const count = Math.min(output.room, bytes.length)
      output.room -= count
      output.text += bytes.subarray(0, count).toString()
      return count
    },
    onDrop: (kind) => void (output.dropped[kind] += 1),
    onRecovery: (dropped) => void (output.recovered += dropped)
  })
  const recover = async () => {
    await expect.poll(() => output.failures, { timeout: 60_000 }).toBeGreaterThan(0)
    output.room = Infinity
    await queue.flush(30_000)
  }
  return { output, queue, recover }
}

const kibibyte = (text: string) => `${text.padEnd(1023)}\n`

describe("the queue of log lines", () => {
  it("keeps every line, in order, through a short stall", async () => {
    const { output, queue, recover } = queueOn("EAGAIN", 3)
    for (const line of ["one\n", "two\n", "three\n"]) queue.add(line, "other")
    await recover()
    assert.deepInclude(output, { text: "one\ntwo\nthree\n", recovered: 0 })
  })

  it("drops the oldest other lines in a long stall, counts them, and keeps audit lines", async () => {
    const { output, queue, recover } = queueOn("EAGAIN")
    for (let index = 0; index < 3000; index++) {
      const kind = index % 10 === 0 ? "audit" : "other"
      queue.add(kibibyte(`${kind} ${index}`), kind)
    }
    await recover()
    assert.deepInclude(output, { dropped: { audit: 0, other: 3000 - 1024 }, recovered: 3000 - 1024 })
    assert.lengthOf(output.text.match(/audit/g) ?? [], 300)
    assert.include(output.text, "other 2999")
  })

  it("is bounded for audit lines too", async () => {
    const { output, queue, recover } = queueOn("ENOSPC")
    for (let index = 0; index < 1100; index++) queue.add(kibibyte("audit"), "audit")
    await recover()
    assert.deepStrictEqual(output.dropped, { audit: 1100 - 1024, other: 0 })
  })

  it("completes the line that a full disk tore, and keeps only audit lines meanwhile", async () => {
    const { output, queue, recover } = queueOn("ENOSPC", 2)
    queue.add("torn\n", "other")
    queue.add("lost\n", "other")
    queue.add("audit\n", "audit")
    await recover()
    assert.deepInclude(output, { text: "torn\naudit\n", dropped: { audit: 0, other: 1 }, recovered: 1 })
  })
})
