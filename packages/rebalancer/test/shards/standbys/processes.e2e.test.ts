/**
 * Shards with state in real processes, on PostgreSQL. Loads are held back by the test, so that nothing depends on the
 * machine's speed.
 */
import { fork } from "node:child_process"
import { once } from "node:events"
import { join } from "node:path"

import { requireEngine, startPostgres } from "@coterie/tools-engines"
import { Effect, Exit, Scope } from "effect"
import { describe, expect, it, onTestFinished } from "vitest"

import { shardOfKey } from "../../../src/shards/core/shardOfKey.ts"
import type { Commands } from "../../support/counters.program.ts"
import { until } from "../../support/hostsHere.ts"

const program = join(process.env["COTERIE_PROGRAMS"] ?? "", "counters.js")

/** One key of each shard. */
const keys = [0, 1, 2, 3, 4, 5].map(
  (shard) => Array.from({ length: 200 }, (_, index) => `key-${index}`).find((key) => shardOfKey(key, 6) === shard) ?? ""
)

const startProcess = async (options: object) => {
  const child = fork(program, [JSON.stringify(options)], { execArgv: [] })
  const exited = once(child, "exit")
  onTestFinished(async () => void (child.kill("SIGKILL"), await exited))
  const waiting = new Map<number, PromiseWithResolvers<unknown>>()
  await Promise.race([
    once(child, "message"),
    exited.then(() => Promise.reject(new Error("the process ended at its start")))
  ])
  child.on("message", ({ error, id, value }: { id: number; value: unknown; error?: string }) =>
    error === undefined ? waiting.get(id)?.resolve(value) : waiting.get(id)?.reject(new Error(error))
  )
  const ask = <Name extends keyof Commands>(name: Name, ...args: Parameters<Commands[Name]>) => {
    const id = waiting.size + 1
    const answer = Promise.withResolvers<unknown>()
    waiting.set(id, answer)
    child.send({ id, name, args })
    return answer.promise as Promise<Awaited<ReturnType<Commands[Name]>>>
  }
  const kill = (signal: NodeJS.Signals) => (child.kill(signal), exited)
  return { ask, kill, owned: async () => (await ask("seen")).owned.length }
}
type Process = Awaited<ReturnType<typeof startProcess>>

/** A database and ready processes. `raiseAll` fails if a counter has lost a step. */
const startCluster = async <const Names extends ReadonlyArray<string>>(names: Names, options: object) => {
  const scope = Scope.makeUnsafe()
  onTestFinished(() => Effect.runPromise(Scope.close(scope, Exit.void)))
  const { node, query, url } = await Effect.runPromise(Scope.provide(startPostgres(), scope))
  await Effect.runPromise(
    query("CREATE TABLE counters AS SELECT generate_series(0, 5) AS shard, 0::bigint AS token, 0 AS count")
  )
  const start = (self: string, more: object = {}) =>
    startProcess({ store: url, self, lease: "2 seconds", expect: names.length, ...options, ...more })
  const processes = await Promise.all(names.map((self) => start(self)))
  await Promise.all(processes.map(({ ask }) => ask("ready")))
  let count = 0
  const raiseAll = async ({ ask }: Process) => {
    count++
    expect(await Promise.all(keys.map((key) => ask("raise", key)))).toEqual(keys.map(() => count))
  }
  return { database: node, processes: processes as { [K in keyof Names]: Process }, raiseAll, start }
}

const readAll = ({ ask }: Process, options: Parameters<Commands["read"]>[1]) =>
  Promise.all(keys.map(async (key) => (await ask("read", key, options)).answer))

const opensOf = (processes: ReadonlyArray<Process>) =>
  Promise.all(processes.map(async ({ ask }) => (await ask("seen")).opens))

describe.skipIf(!requireEngine("postgres", "shards with state").available)(
  "shards with state",
  { timeout: 120_000 },
  () => {
    it("stay with their owner until the process that joins has loaded them", async () => {
      const {
        processes: [a],
        raiseAll,
        start
      } = await startCluster(["a"], { lease: "6 seconds" })
      const b = await start("b", { faults: { open: "held" } })
      await until(async () => (await b.ask("seen")).opens === 2)
      await raiseAll(b)
      expect([await a.owned(), (await b.ask("seen")).opens]).toEqual([6, 2])

      await b.ask("fault", {})
      await b.ask("ready")
      await raiseAll(b)
      expect([await a.owned(), await b.owned(), (await b.ask("seen")).opens]).toEqual([3, 3, 3])
      await until(async () => (await a.ask("seen")).closes === 3)
    })

    it.for(["SIGKILL", "SIGTERM"] as const)("run and are read without a load after %s", async (signal) => {
      const {
        processes: [a, b, c],
        raiseAll
      } = await startCluster(["a", "b", "c"], { standbys: 1 })
      await raiseAll(a)
      for (const { ask } of [a, b, c]) await ask("fault", { open: "held" })
      expect(await c.kill(signal)).toEqual([null, signal])

      expect(await readAll(a, { level: "bounded_staleness:1", after: 1 })).toEqual(keys.map(() => 1))
      await until(async () => (await a.owned()) + (await b.owned()) === 6)
      await raiseAll(a)
      expect(await readAll(b, {})).toEqual(keys.map(() => 2))
    })

    it("keep their state through an outage of the store, and refuse reads that would be too old", async () => {
      const { database, processes, raiseAll } = await startCluster(["a", "b", "c"], { standbys: 1 })
      const [a, b, c] = processes
      await raiseAll(a)
      await readAll(a, {})
      const opens = await opensOf(processes)
      await Effect.runPromise(database.stop)
      await until(async () => (await a.owned()) + (await b.owned()) + (await c.owned()) === 0)

      await expect(readAll(a, { level: "strong" })).rejects.toThrow("catchUpFailed")
      await expect(readAll(a, { level: "bounded_staleness:1" })).rejects.toThrow("catchUpFailed")
      expect(await readAll(a, { level: "eventual" })).toEqual(keys.map(() => 1))

      await Effect.runPromise(database.restart)
      await raiseAll(b)
      await a.ask("ready")
      expect(await opensOf(processes)).toEqual(opens)
    })

    it.for([
      [{ open: "fails" }, "open is broken"],
      [{ open: "hangs" }, "open did not end within 2 s"],
      [{ catchUp: "fails" }, "catchUp is broken"],
      [{ catchUp: "hangs" }, "catchUp did not end within 2 s"]
    ] as const)("move to a process with %j only for a drain, and run once it is mended", async ([faults, reason]) => {
      const {
        processes: [a],
        raiseAll,
        start
      } = await startCluster(["a"], { warmUp: "2 seconds" })
      const b = await start("b", { faults })
      await until(async () => (await b.ask("seen")).opens > 0)
      await until(async () => (await b.ask("seen")).warnings.join("\n").includes(reason))
      await raiseAll(b)
      expect(await a.owned()).toBe(6)

      await a.ask("drain")
      await until(() =>
        b.ask("raise", keys[0] ?? "", 300).then(
          () => false,
          (error: Error) => error.message.includes(reason)
        )
      )
      expect(await b.ask("metrics")).toMatch(/coterie_shards_copy_failures_total\{space="counters"\} [1-9]/)

      await b.ask("fault", {})
      await until(async () => (await b.owned()) === 6)
      await b.ask("ready")
      await raiseAll(a)
    })

    it("go cold on SIGTERM when no copy gets warm in time", async () => {
      const {
        processes: [a, b],
        raiseAll
      } = await startCluster(["a", "b"], { handOver: "3 seconds" })
      await raiseAll(a)
      await b.ask("fault", { open: "held" })
      expect(await a.kill("SIGTERM")).toEqual([null, "SIGTERM"])
      await b.ask("fault", {})
      await until(async () => (await b.owned()) === 6)
      await raiseAll(b)
    })
  }
)
