import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

import { pollUntil } from "@coterie/tools-engines"
import { assert, describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"

import { joinElection, type LeaderHandle, type LeaderState } from "../src/lead.ts"
import { temporaryFolder } from "./support/temporaryFolder.ts"

const inFile = (test: (as: (self: string, lease?: number) => Promise<LeaderHandle>, path: string) => Promise<void>) =>
  Effect.gen(function* () {
    const path = join(yield* temporaryFolder, "app.db")
    const signal = yield* Effect.abortSignal
    const as = (self: string, lease = 10_000) => joinElection({ store: `sqlite:${path}`, lease, self, signal })
    yield* Effect.promise(() => test(as, path))
  }).pipe(Effect.scoped)

const until = (condition: () => boolean) =>
  pollUntil(() => (condition() ? undefined : "not yet"), { timeoutMillis: 60_000 })

describe("joinElection", () => {
  it.live("says who leads, and hands over no sooner than a second after its last yes", () =>
    inFile(async (as) => {
      const a = await as("a")
      await until(a.isLeader)
      const b = await as("b")
      const seen: Array<LeaderState> = []
      b.onChange((state) => seen.push(state))
      await until(() => b.leader() === "a")
      assert.deepStrictEqual([b.isLeader(), b.token(), a.leader()], [false, undefined, "a"])
      const askedAt = performance.now()
      const first = a.token()
      assert.closeTo(first, Date.now(), 60_000)
      const stopped = a.stop()
      assert.isFalse(a.isLeader())
      await until(b.isLeader)
      assert.isAtLeast(performance.now() - askedAt, 990)
      await stopped
      assert.deepInclude(seen, { isLeader: false, token: undefined, leader: "a" })
      assert.deepStrictEqual(seen.at(-1), { isLeader: true, token: b.token(), leader: "b" })
      assert.isAbove(b.token(), first)
      await b.stop()
    })
  )

  it.live("keeps the lease until its listeners have finished, also if one of them throws", () =>
    inFile(async (as, path) => {
      const a = await as("a")
      await until(() => a.leader() === "a")
      const holder = () =>
        new DatabaseSync(path, { timeout: 5000 }).prepare("SELECT holder FROM coterie_lease").get()?.holder
      const asked = Promise.withResolvers<void>()
      const finished = Promise.withResolvers<void>()
      a.onChange(({ isLeader }) => assert.isTrue(isLeader))
      a.onChange(({ isLeader }) => isLeader || (asked.resolve(), finished.promise))
      const stopped = a.stop()
      await asked.promise
      await new Promise((resolve) => setTimeout(resolve, 200))
      assert.match(String(holder()), /^a#/)
      finished.resolve()
      await stopped
      assert.isNull(holder())
    })
  )

  it.live("says no once its lease has expired, before any timer has run, and then leads again", () =>
    inFile(async (as) => {
      const a = await as("a", 1000)
      await until(a.isLeader)
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1000)
      assert.isFalse(a.isLeader())
      await until(() => (a.token() ?? 0) > 1)
      await a.stop()
    })
  )

  it("rejects what lead rejects", async () => {
    await expect(joinElection({ store: "mysql://host" })).rejects.toThrow(/store must begin with/)
    await expect(joinElection({ store: "redis://host:0" })).rejects.toThrow(/must have a port/)
  })
})
