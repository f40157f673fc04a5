/** Reads and promotions as a user of the promise API meets them. */
import { setImmediate } from "node:timers"

import { describe, expect, it, onTestFinished, vi } from "vitest"

import { runShards, type ShardsLogger, type StateOptions } from "../../../src/runShards.ts"
import { testShards } from "../../../src/testShards.ts"

const quiet = { info: () => {}, warn: () => {}, error: () => {} }

/** One shard whose state is a copy of a list; `change` replaces some of its functions. */
const startList = async (
  change: Partial<StateOptions<{ items: Array<string> }, unknown, unknown>> = {},
  logger: ShardsLogger = quiet
) => {
  const database: Array<string> = []
  const steps: Array<string> = []
  const cluster = await testShards({
    shards: 1,
    hosts: 2,
    logger,
    state: {
      open: () => (steps.push("open"), { items: [] as Array<string> }),
      catchUp: (state) => (steps.push("catchUp"), (state.items = [...database]).length),
      fence: () => steps.push("fence"),
      read: ({ items }) => items,
      close: () => steps.push("close"),
      ...change
    } satisfies StateOptions<{ items: Array<string> }, unknown, unknown>,
    run: (_, { answer, catchUp, signal }) => {
      steps.push("run")
      signal.addEventListener("abort", () => steps.push("end"))
      answer(({ question }) => (database.push(question as string), catchUp()))
    }
  })
  onTestFinished(cluster.stop)
  const owner = cluster.hostOf("key")
  const other = cluster.hosts.find((host) => host !== owner) ?? owner
  return { cluster, database, steps, owner, other }
}

describe.for(["owner", "other"] as const)("a read at the %s process", (where) => {
  it("says who served it, and sees a write behind the owner's back when its level or `after` demands", async () => {
    const list = await startList()
    const { read } = list[where]
    expect(await list.other.call("key", "apples")).toBe(1)
    list.database.push("pears")
    expect(await read("key", null)).toEqual({
      answer: ["apples", "pears"],
      position: 2,
      age: 0,
      servedBy: list.owner.self
    })
    list.database.push("plums")
    expect(await read("key", null, { level: "eventual", after: 3 })).toMatchObject({ position: 3 })
    await expect(read("key", null, { level: "eventual", after: 4 })).rejects.toMatchObject({ code: "behind" })
  })

  it("gets a copy of the answer, not the state itself", async () => {
    const list = await startList()
    await list.other.call("key", "apples")
    const { answer } = await list[where].read("key", null, { level: "eventual" })
    ;(answer as Array<string>).pop()
    expect((await list[where].read("key", null, { level: "eventual" })).answer).toEqual(["apples"])
  })

  it("fails with a code that names the cause", async () => {
    const list = await startList({
      read: (_, { question }) => {
        if (question === "throw") throw new RangeError("no such item")
        return Promise.resolve(1)
      }
    })
    await list.other.call("key", "apples")
    const failure = (question: unknown, options: object = {}) =>
      list[where].read("key", question, { level: "eventual", ...options }).catch((error: unknown) => error)
    expect(await failure("throw")).toMatchObject({ code: "readFailed", error: { name: "RangeError" } })
    expect(await failure(null)).toMatchObject({ code: "invalidAnswer" })
    expect(await failure(() => {})).toMatchObject({ code: "invalidQuestion" })
    expect(await failure(null, { after: "7" })).toMatchObject({ code: "invalidQuestion" })
    expect(await failure(null, { signal: AbortSignal.abort() })).toMatchObject({ code: "aborted" })
    expect(String(await failure(null, { level: "bounded:2" }))).toContain(
      `"strong", "eventual", or "bounded_staleness:<seconds>"`
    )
    await list[where].stop()
    expect(await failure(null)).toMatchObject({ code: "stopped" })
  })
})

describe("a strong read", () => {
  it("does not share a catch-up that began before it, and shares the next one", async () => {
    let committed = 0
    let begun = 0
    let gate = Promise.withResolvers<void>()
    gate.resolve()
    const { owner } = await startList({
      catchUp: async () => {
        const position = committed
        begun++
        await gate.promise
        return position
      }
    })
    await owner.call("key", "apples")
    gate = Promise.withResolvers<void>()
    const before = begun
    const first = owner.read("key", null)
    await vi.waitUntil(() => begun > before, 60_000)
    committed = 1
    const later = Array.from({ length: 20 }, () => owner.read("key", null))
    await new Promise(setImmediate)
    gate.resolve()
    await first
    for (const { position } of await Promise.all(later)) expect(position).toBe(1)
    expect(begun - before).toBeLessThan(5)
  })
})

describe("a loop of reads that are answered at once", () => {
  it("lets the event loop run", async () => {
    const { owner } = await startList()
    await owner.call("key", "apples")
    const loop = { hasTurned: false }
    setImmediate(() => (loop.hasTurned = true))
    for (let reads = 0; reads < 1e6 && !loop.hasTurned; reads++) await owner.read("key", null, { level: "eventual" })
    expect(loop.hasTurned).toBe(true)
  })
})

describe("an owner", () => {
  it("catches up after its fence and before its work, and closes the state after its work", async () => {
    const { cluster, other, steps } = await startList()
    await other.call("key", "apples")
    await cluster.stop()
    expect(steps.join(" ")).toMatch(/^open .*fence (catchUp )+run (catchUp )+end close$/)
  })

  it("opens the state anew and starts again when the position falls", async () => {
    const { database, other, steps } = await startList()
    await other.call("key", "apples")
    database.length = 0
    expect(await other.read("key", null)).toMatchObject({ answer: [], position: 0 })
    expect(await other.call("key", "pears")).toBe(1)
    expect(steps.filter((step) => step !== "catchUp").join(" ")).toBe("open fence run end close open fence run")
  })

  it("warns in the user's logger, with the stack, also when a handler began the catch-up that failed", async () => {
    const warn = vi.fn<ShardsLogger["warn"]>()
    const catchUp = vi.fn<() => number>(() => 0)
    const { other } = await startList({ catchUp }, { ...quiet, warn })
    await other.call("key", "apples")
    const err = new Error("no database")
    catchUp.mockRejectedValue(err)
    await expect(other.call("key", "pears")).rejects.toThrow("no database")
    expect(warn).toHaveBeenCalledWith(expect.objectContaining({ err }), expect.stringContaining("catch up"))
  })

  it("tells callers that catchUp gives no number", async () => {
    const catchUp = vi.fn<() => number>(() => 0)
    const { other, owner } = await startList({ catchUp })
    catchUp.mockReturnValue("7" as unknown as number)
    await owner.kill()
    await expect
      .poll(() => other.call("key", "apples", { timeout: 300 }).catch(String), { timeout: 60_000 })
      .toContain(`catchUp must return a finite number or "reopen", but returned string 7`)
  })
})

describe("runShards refuses", () => {
  const state = { open: () => 0, catchUp: () => 0 }
  it.for([
    [{ standbys: 1 }, "standbys needs the option state"],
    [{ state, run: undefined }, "state needs the option run"],
    [{ state, shards: 4097 }, "at most 4096"],
    [{ state: { ...state, fenced: () => {} } }, "state.fenced is not an option"],
    [{ state, standbys: -1 }, "standbys"]
  ] as const)("%j", ([options, message]) =>
    expect(
      runShards({
        name: "a",
        shards: 1,
        store: "sqlite::memory:",
        signal: new AbortController().signal,
        logger: quiet,
        run: () => {},
        ...(options as object)
      })
    ).rejects.toThrow(message)
  )
})
