/**
 * A call behaves the same wherever its shard runs: every case runs locally, over a store's port and over the port of
 * `peers`.
 */
import { AsyncLocalStorage } from "node:async_hooks"
import { once } from "node:events"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"

import { freePorts } from "@coterie/tools-engines"
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from "vitest"
import { z } from "zod"

import { type OwnedShard, type RunningShards, runShards, type ShardCall } from "../../../src/runShards.ts"
import { testShards } from "../../../src/testShards.ts"
import { keyOfShard } from "../../support/keyOfShard.ts"

const count = 4
const [key, otherKey, lateKey, failingKey] = [0, 1, 2, 3].map((shard) => keyOfShard(shard, count))
const mebibyte = 1024 * 1024
/** Longer than a test may take, so that no call ends by its timeout on a busy machine. */
const patient = { timeout: "10 minutes" } as const
const eventually = (check: () => void) => vi.waitFor(check, { timeout: 60_000 })

const schema = z.union([
  z.object({
    checked: z
      .string()
      .refine(async (text) => text !== "taken", "is taken")
      .transform(Number)
  }),
  z.custom((question) => !(question instanceof Object && "checked" in question))
])

let handle: (call: ShardCall<unknown>) => unknown
let runs = 0
let startLateShard: () => void

const run = async (shard: number, { answer, signal }: OwnedShard<unknown, unknown>) => {
  if (shard === 3) throw new Error("record 17 cannot be read")
  if (shard === 2) {
    await new Promise<void>((resolve) => {
      startLateShard = resolve
      signal.addEventListener("abort", () => resolve())
    })
  }
  answer((call) => {
    runs += 1
    return handle(call)
  })
}

const errors: Array<{ fields: Record<string, unknown>; message: string }> = []
const logger = { info() {}, warn() {}, error: (fields, message) => void errors.push({ fields, message }) }
const common = { name: "bank", shards: count, schema, logger, handOver: "1 second" } as const
const signal = new AbortController().signal

/** Each returns its processes, the caller first. */
const worlds = {
  "in the calling process": async (folder: string) => [
    await runShards({ ...common, signal, run, store: `sqlite:${join(folder, "db")}` })
  ],
  "elsewhere, with a store": (folder: string) => {
    const options = { ...common, signal, store: `sqlite:${join(folder, "db")}` }
    return Promise.all([runShards({ ...options, self: "a" }), runShards({ ...options, self: "b", run })])
  },
  "elsewhere, with peers": async (folder: string) => {
    const ports = await freePorts(3)
    const peers = Object.fromEntries(["a", "b", "c"].map((id, at) => [id, `http://127.0.0.1:${ports[at]}`]))
    const options = { ...common, signal, peers, secret: "sixteen characters or more" }
    return Promise.all(
      ["a", "b", "c"].map((self) =>
        runShards({ ...options, self, stateFile: join(folder, self), ...(self === "b" ? { run } : {}) })
      )
    )
  },
  "in testShards": async () => (await testShards({ ...common, hosts: 2, run })).hosts
}

describe.each(Object.entries(worlds))("a call to a shard %s", (_, start) => {
  let folder: string
  let processes: ReadonlyArray<RunningShards<unknown, unknown>>
  let caller: RunningShards<unknown, unknown>
  beforeAll(async () => {
    errors.length = 0
    folder = mkdtempSync(join(tmpdir(), "coterie-calls-"))
    processes = await start(folder)
    caller = processes[0]
    await caller.ready()
  })
  afterAll(async () => {
    await Promise.all(processes.map(({ stop }) => stop()))
    rmSync(folder, { recursive: true, force: true })
  })
  beforeEach(() => {
    handle = ({ question }) => question
    runs = 0
  })

  it("carries every kind of value both ways", async () => {
    const cycle: Record<string, unknown> = {}
    cycle["self"] = cycle
    const values = [
      undefined,
      null,
      -0,
      Number.NaN,
      "\ud800 é 🙂",
      { limit: undefined, list: [undefined, 1] },
      JSON.parse('{"__proto__": 1}'),
      new Date(7),
      2n ** 80n,
      new Uint8Array([1, 2, 3]),
      new Map([[1, new Set(["a"])]]),
      cycle
    ]
    for (const value of values) expect(await caller.call(key, value, patient)).toStrictEqual(value)
    expect(runs).toBe(values.length)
  })

  it("shares no object with its handler, and no context", async () => {
    const context = new AsyncLocalStorage()
    const state = { items: [1], bytes: new Uint8Array(1) }
    handle = ({ question }) => {
      ;(question as Array<string>).push("changed")
      return { state, question, context: context.getStore() }
    }
    const question = ["asked"]
    const calling = context.run("of the caller", () => caller.call(key, question, patient))
    question.push("too late")
    const answer = (await calling) as { state: typeof state }
    answer.state.items.push(2)
    answer.state.bytes[0] = 1
    expect(answer).toMatchObject({ question: ["asked", "changed"], context: undefined })
    expect(question).toEqual(["asked", "too late"])
    expect(state).toEqual({ items: [1], bytes: new Uint8Array(1) })
  })

  it("carries 16 MiB, and says which side exceeded that", async () => {
    const full = Buffer.alloc(16 * mebibyte, 7)
    expect(full.equals((await caller.call(key, full, patient)) as Buffer)).toBe(true)
    handle = () => new Uint8Array(17 * mebibyte)
    expect(await caller.tryCall(key, new Uint8Array(17 * mebibyte))).toMatchObject({
      outcome: "notRun",
      code: "invalidQuestion"
    })
    expect(await caller.tryCall(key, null, patient)).toMatchObject({
      outcome: "unknown",
      code: "invalidAnswer"
    })
    expect(runs).toBe(2)
  })

  it("runs its handler once when the answer cannot be sent", async () => {
    handle = () => ({ callback: () => 1 })
    expect(await caller.tryCall(key, null, patient)).toMatchObject({
      outcome: "unknown",
      reason: "noAnswer",
      code: "invalidAnswer"
    })
    expect(runs).toBe(1)
  })

  it("is not run when its key, question or timeout is unusable", async () => {
    const results = await Promise.all([
      caller.tryCall(17 as never, null),
      caller.tryCall(key, Symbol("no")),
      caller.tryCall(key, null, { timeout: "soon" as never }),
      caller.tryCall(key, null, { timeout: Number.NaN })
    ])
    for (const result of results)
      expect(result).toMatchObject({ outcome: "notRun", reason: "noOwner", code: "invalidQuestion" })
    expect(runs).toBe(0)
  })

  it("brings the handler's own error back, with its name, message and data", async () => {
    handle = async () => {
      throw Object.assign(new RangeError("5 too few"), {
        name: "NoFunds",
        data: { missing: 5n },
        retry: () => 1
      })
    }
    const failure = await caller.call(key, null, patient).catch((failure: unknown) => failure)
    expect(failure).toMatchObject({
      _tag: "ShardCallFailed",
      outcome: "failed",
      reason: "noAnswer",
      message: expect.stringContaining("NoFunds: 5 too few"),
      error: { name: "NoFunds", message: "5 too few", data: { missing: 5n } }
    })
    handle = () => Promise.reject(undefined)
    expect(await caller.tryCall(key, null, patient)).toMatchObject({ outcome: "failed", error: undefined })
    expect(runs).toBe(2)
  })

  it("is checked by the schema at the owner", async () => {
    expect(await caller.call(key, { checked: "12" }, patient)).toEqual({ checked: 12 })
    expect(await caller.tryCall(key, { checked: "taken" }, patient)).toMatchObject({
      outcome: "notRun",
      code: "invalidQuestion",
      detail: expect.stringContaining("the request is invalid")
    })
    expect(runs).toBe(1)
  })

  it("signals its handler when the caller gives up", async () => {
    const signals: Array<AbortSignal> = []
    handle = ({ signal }) => signals.push(signal) && once(signal, "abort")
    const controller = new AbortController()
    const aborted = caller.tryCall(key, null, { ...patient, signal: controller.signal })
    const timedOut = caller.tryCall(key, null, { timeout: "1 second" })
    expect(await timedOut).toMatchObject({ outcome: "unknown", code: "timeout" })
    await eventually(() => expect(signals.map(({ aborted }) => aborted)).toEqual([false, true]))
    controller.abort()
    expect(await aborted).toMatchObject({ outcome: "unknown", code: "aborted" })
    await eventually(() => expect(signals[0].aborted).toBe(true))
    expect(await caller.tryCall(key, null, { signal: controller.signal })).toMatchObject({
      outcome: "notRun",
      code: "aborted"
    })
  })

  it.each(["100 days", Infinity] as const)("waits for its answer with a timeout of %s", async (timeout) => {
    handle = () => sleep(20, "late")
    expect(await caller.call(key, null, { timeout })).toBe("late")
  })

  it("is not run when it times out before its shard has started, and is answered when it waits longer", async () => {
    const waiting = caller.call(lateKey, "patient", patient)
    const result = await caller.tryCall(lateKey, "hasty", { timeout: "1 second" })
    expect(result).toMatchObject({ outcome: "notRun", reason: "noOwner", code: "starting" })
    startLateShard()
    expect(await waiting).toBe("patient")
    expect(runs).toBe(1)
  })

  it("is told that the shard's work keeps failing, and so is the logger", async () => {
    expect(await caller.tryCall(failingKey, null, patient)).toMatchObject({
      outcome: "notRun",
      code: "shardFailing",
      detail: expect.stringMatching(/failed \d+ times in a row, last with Error: record 17/)
    })
    expect(errors).toContainEqual({
      message: "the work of a shard failed and is started again",
      fields: expect.objectContaining({ shard: 3, err: new Error("record 17 cannot be read") })
    })
  })

  it("is one of 10,000 at once, which are all answered", async () => {
    const questions = Array.from({ length: 10_000 }, (_, index) => `${index}`.padEnd(2000))
    const answers = await Promise.all(questions.map((question) => caller.call(key, question, patient)))
    expect(answers.every((answer, index) => answer === questions[index])).toBe(true)
    expect(runs).toBe(10_000)
  })

  it("is refused as overload by a shard with 20,000 open calls, while other shards answer", async () => {
    const { promise: released, resolve: release } = Promise.withResolvers<void>()
    handle = ({ question }) => (question === "slow" ? released : question)
    const slow = Array.from({ length: 20_000 }, () => caller.call(key, "slow", patient))
    expect(await caller.tryCall(key, "slow", patient)).toMatchObject({
      outcome: "notRun",
      code: "overloaded"
    })
    expect(await caller.call(otherKey, "quick", patient)).toBe("quick")
    release()
    await Promise.all(slow)
    expect(runs).toBe(20_001)
  })

  it("lets timers run between the handlers of a burst", async () => {
    let runsAtTimer = 0
    handle = () => {
      if (runs === 1) setTimeout(() => (runsAtTimer = runs))
      for (const end = performance.now() + 0.2; performance.now() < end;);
    }
    await Promise.all(Array.from({ length: 1000 }, () => caller.call(key, null, patient)))
    expect(runsAtTimer).toBeGreaterThan(0)
    expect(runsAtTimer).toBeLessThan(200)
  })

  it("is not run after a stop, when ready() rejects and drain() resolves", async () => {
    await caller.stop()
    expect(await caller.tryCall(key, null)).toMatchObject({ outcome: "notRun", code: "stopped" })
    await expect(caller.ready()).rejects.toMatchObject({ _tag: "ShardsStopped" })
    await caller.drain()
  })
})
