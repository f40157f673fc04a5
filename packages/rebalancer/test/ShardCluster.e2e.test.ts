/** `ShardCluster.layer` in the test's own process, on real sockets and a real SQLite file. */
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { Election } from "@coterie/election"
import { Effect, Layer, Logger, ManagedRuntime, Schema } from "effect"
import { expect, it, onTestFinished } from "vitest"

import { ShardKind } from "../src/index.ts"
import { ShardCluster } from "../src/ShardCluster.ts"

const kind = (name, shards = 4) => ShardKind.make({ name, shards, request: Schema.String, reply: Schema.String })
const serving = (Kind, options = {}) =>
  Kind.layer({ run: () => Kind.answer(() => Effect.succeed(Kind.name)), ...options })
const Rooms = kind("rooms")

const clusterHere = () => {
  const folder = mkdtempSync(join(tmpdir(), "coterie-"))
  const started = []
  onTestFinished(async () => {
    await Promise.all(started.map((runtime) => runtime.dispose()))
    rmSync(folder, { recursive: true })
  })
  const start = async (self, kinds, options = {}) => {
    const cluster = ShardCluster.layer({ name: "app", store: `sqlite:${folder}/app.db`, self, lease: 1000, ...options })
    const runtime = ManagedRuntime.make(kinds.pipe(Layer.provideMerge(cluster), Layer.provide(Logger.layer([]))))
    started.push(runtime)
    await runtime.runPromise(Effect.void)
    return runtime
  }
  return { start }
}

it("shards get owners while a process without kinds leads", async () => {
  const { start } = clusterHere()
  const leader = await start("a", Layer.empty)
  const leads = () => leader.runPromise(Election.use(({ isLeader }) => isLeader))
  await expect.poll(leads, { timeout: 30_000 }).toBe(true)
  const host = await start("b", serving(Rooms))
  expect(await host.runPromise(Rooms.call("key", "", { timeout: 30_000 }))).toBe("rooms")
  expect(await leads()).toBe(true)
})
