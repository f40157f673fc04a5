/** What callers learn when the owner's process goes. */
import { fork } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { describe, expect, it, type TestContext, vi } from "vitest"

import { runShards } from "../../../src/runShards.ts"

const forEver = { timeout: Infinity }

const startCluster = async ({ onTestFinished }: TestContext) => {
  const folder = mkdtempSync(join(tmpdir(), "coterie-calls-"))
  const store = `sqlite:${join(folder, "db")}`
  const signal = new AbortController().signal
  const caller = await runShards({
    name: "bank",
    shards: 2,
    store,
    lease: "2 seconds",
    handOver: 500,
    signal
  })
  onTestFinished(async () => {
    await caller.stop()
    rmSync(folder, { recursive: true, force: true })
  })
  const startOwner = async (self: string) => {
    const execArgv = ["--conditions=@coterie/source"]
    const child = fork(new URL("../../support/bank.ts", import.meta.url), [store, self], { execArgv })
    onTestFinished(() => void child.kill("SIGKILL"))
    await once(child, "message")
    return child
  }
  return { caller, startOwner }
}

describe.concurrent("an owner's process", () => {
  it.for(["SIGKILL", "SIGSTOP"] as const)(
    "leaves the outcome of a call without a timeout unknown after %s, and the next owner answers",
    async (signal, context) => {
      const { caller, startOwner } = await startCluster(context)
      const owner = await startOwner("first")
      const calling = caller.tryCall("key", "hang", forEver)
      await once(owner, "message")
      owner.kill(signal)
      expect(await calling).toMatchObject({ outcome: "unknown", code: "ownerLost" })
      const next = caller.call("key", "who", forEver)
      await startOwner("second")
      expect(await next).toBe("second")
    }
  )

  it("loses no call on SIGTERM, can still call after its handover, and ends by itself", async (context) => {
    const { caller, startOwner } = await startCluster(context)
    const owner = await startOwner("first")
    await startOwner("second")
    const keys = ["key", "other", "third", "fourth"]
    await vi.waitFor(
      () => expect(new Set(keys.map((key) => caller.ownerOf(key)?.owner))).toEqual(new Set(["first", "second"])),
      { timeout: 60_000 }
    )
    const keepCalling = async (key: string) => {
      while (owner.exitCode === null && owner.signalCode === null) await caller.call(key, "who", forEver)
    }
    const calling = Promise.all(keys.map(keepCalling))
    owner.kill("SIGTERM")
    expect((await once(owner, "message"))[0]).toBe("second")
    await calling
    expect(owner.exitCode).toBe(0)
  })
})
