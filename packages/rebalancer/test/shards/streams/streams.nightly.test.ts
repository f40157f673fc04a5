/**
 * Streams as their reader and their generator see them. `handOver` is an hour, so a stream that held up a move would
 * hang its test.
 */
import { EventEmitter, once } from "node:events"
import { setImmediate as nextTurn } from "node:timers/promises"

import { describe, expect, it, vi } from "vitest"
import { z } from "zod"

import { until } from "../../support/hostsHere.ts"
import { places } from "./places.ts"

describe.each(Object.entries(places))("a stream %s", (_, start) => {
  it("brings values in order, ends or fails with its generator, and ends the generator with its reader", async () => {
    const ended: Array<string> = []
    const { reader } = await start({
      schema: z.string(),
      run: (_, { stream }) =>
        stream(async function* ({ question, signal }) {
          try {
            yield* [1n, undefined, new Uint8Array([7])]
            if (question === "throw") throw Object.assign(new Error("sold"), { name: "Sold" })
            if (question === "unsendable") yield () => {}
            if (question === "wait") await once(signal, "abort")
          } finally {
            ended.push(question)
          }
        })
    })
    const seen: Array<unknown> = []
    const read = async (question: unknown, options?: object) => {
      for await (const item of reader.subscribe("key", question, options)) seen.push(item)
    }
    await expect(read("throw")).rejects.toMatchObject({ outcome: "failed", error: { name: "Sold" } })
    expect(seen).toEqual([1n, undefined, new Uint8Array([7])])
    await read("end")
    await expect(read("unsendable")).rejects.toMatchObject({ code: "invalidAnswer" })
    await expect(read(7)).rejects.toMatchObject({ outcome: "notRun", code: "invalidQuestion" })

    seen.length = 0
    const leaving = new AbortController()
    const aborted = read("wait", { signal: leaving.signal, timeout: 10_000 }).catch((error: unknown) => error)
    const stopped = read("wait").catch((error: unknown) => error)
    await until(() => seen.length === 6)
    leaving.abort()
    expect(await aborted).toMatchObject({ code: "aborted" })
    await reader.stop()
    expect(await stopped).toMatchObject({ code: "stopped" })
    await until(() => ended.length === 5)
  })

  it("stops for a slow reader alone, and after a move goes on behind the last item that was taken", async () => {
    const made = { slow: 0, fast: 0 }
    const { move, reader } = await start({
      run: (_, { answer, host, stream }) => {
        answer(() => String(host))
        stream(async function* ({ key, last }) {
          for (let number = (last?.number ?? 0) + 1; ; number++) yield { host, number: (made[key] = number) }
        })
      }
    })
    const onReopen = vi.fn<() => void>()
    const slow = reader.subscribe("slow", null, { onReopen })[Symbol.asyncIterator]()
    expect((await slow.next()).value).toEqual({ host: "a", number: 1 })
    let expected = 1
    for await (const { number } of reader.subscribe("fast", null)) if (number !== expected++ || number === 20_000) break
    expect(expected).toBe(20_001)
    expect(await reader.call("slow", null)).toBe("a")
    expect(made.slow).toBeLessThan(1000)

    await move()
    expect(await reader.call("slow", null)).toBe("b")
    expect((await slow.next()).value).toEqual({ host: "b", number: 2 })
    expect(onReopen).toHaveBeenCalledOnce()
    await slow.return()
  })

  it("that resumes misses nothing in a move before its first item, and a call that waits for news holds up no move", async () => {
    const log = ["old"]
    const news = new EventEmitter()
    let waiting = 0
    const { move, reader } = await start({
      run: (_, { answer, host, leaving, stream }) => {
        leaving.addEventListener("abort", () => host === "a" && log.push("during the move"))
        answer(() => (waiting++, once(leaving, "abort").then(() => "no news")))
        stream(async function* ({ last, resume, signal }) {
          waiting++
          for (let index: number = last?.index ?? resume(log.length - 1); ; yield { index, text: log[index] })
            if (++index === log.length) await once(news, "entry", { signal })
        })
      }
    })
    const onReopen = vi.fn<() => void>()
    const items = reader.subscribe("key", null, { onReopen })[Symbol.asyncIterator]()
    const polled = reader.call("key", null, { timeout: "1 hour" })
    await until(() => waiting === 2)
    await move()
    expect(await polled).toBe("no news")
    expect((await items.next()).value).toEqual({ index: 1, text: "during the move" })
    expect(onReopen).not.toHaveBeenCalled()
    const pending = items.next()
    await items.return()
    expect(await pending).toMatchObject({ done: true })
  })
})

describe("a stream", () => {
  const start = places["in one process"]

  it("that never waits lets the event loop turn", async () => {
    const { reader } = await start({
      run: (_, { stream }) =>
        stream(async function* () {
          for (;;) yield 1
        })
    })
    let turned: Promise<unknown> | undefined
    let hasTurned = false as boolean
    for await (const _ of reader.subscribe("key", null)) {
      turned ??= nextTurn().then(() => (hasTurned = true))
      if (hasTurned) break
    }
    expect(hasTurned).toBe(true)
  })

  it("is refused past the limit of its shard, which still answers calls", async () => {
    const { reader } = await start({
      run: (_, { answer, stream }) => {
        answer(() => "here")
        stream(async function* () {
          yield await new Promise(() => {})
        })
      }
    })
    const open = () => reader.subscribe("key", null, { timeout: "1 minute" })[Symbol.asyncIterator]()
    for (let count = 0; count < 20_000; count++) open()
    await expect(open().next()).rejects.toMatchObject({
      code: "overloaded",
      detail: "the shard has 20000 streams open"
    })
    expect(await reader.call("key", null)).toBe("here")
  })

  it("opens again when its shard's work has failed, or its owner has died", async () => {
    const failure = Promise.withResolvers()
    let runs = 0
    const { a, move, reader } = await start({
      logger: { info() {}, warn() {}, error() {} },
      run: (_, { stream }) => {
        const run = ++runs
        stream(async function* ({ signal }) {
          yield run
          await once(signal, "abort")
        })
        return run === 1 ? failure.promise : undefined
      }
    })
    const items = reader.subscribe("key", null)[Symbol.asyncIterator]()
    expect((await items.next()).value).toBe(1)
    failure.reject(new Error("the disk is full"))
    expect((await items.next()).value).toBe(2)
    await a.kill()
    await move()
    expect((await items.next()).value).toBe(3)
  })

  it("says so when the work serves none", async () => {
    const { reader } = await start({ run: (_, { answer }) => answer(() => null) })
    await expect(reader.subscribe("key", null, { timeout: 1000 })[Symbol.asyncIterator]().next()).rejects.toThrow(
      "did not call stream()"
    )
  })
})
