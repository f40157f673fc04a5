import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"

import { freePorts, pollUntil } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { hostsHere } from "./support/hostsHere.ts"
import { temporaryFolder } from "./support/temporaryFolder.ts"

const program = fileURLToPath(new URL("support/rooms.ts", import.meta.url))
const count = 12

/** Starts the program; ends with the scope. */
const start = (folder: string, ops: number) =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const files = [`sqlite:${join(folder, "rooms.db")}`, join(folder, "log"), "", String(ops)]
      return spawn(process.execPath, ["--conditions=@coterie/source", program, ...files], {
        stdio: "inherit"
      })
    }),
    (child) => Effect.promise(() => end(child, "SIGKILL"))
  )

const end = async (child: ChildProcess, signal: NodeJS.Signals) => {
  if (child.exitCode !== null || child.signalCode !== null) return
  const ended = once(child, "exit")
  child.kill(signal)
  await ended
}

/**
 * Which process runs each shard, from the beginning of the file on. Fails when two ever did, or when a token did not
 * rise.
 */
const readLog = (folder: string, killed: number | undefined): ReadonlyMap<number, number> => {
  const owners = new Map<number, number>()
  const tokens = new Map<number, number>()
  for (const line of readFileSync(join(folder, "log"), "utf8").trim().split("\n")) {
    const [what, ...numbers] = line.split(" ")
    const [shard = -1, token = 0, pid = 0] = numbers.map(Number)
    if (what === "end") owners.delete(shard)
    if (what !== "start") continue
    const owner = owners.get(shard)
    assert.isTrue(owner === undefined || owner === killed, `shard ${shard} starts at ${pid} and runs at ${owner}`)
    assert.isAbove(token, tokens.get(shard) ?? 0, line)
    owners.set(shard, pid)
    tokens.set(shard, token)
  }
  return owners
}

describe("processes that share nothing but a database", () => {
  it.live("run every shard in exactly one of them, through a kill, a drain and a newcomer", () =>
    Effect.gen(function* () {
      const folder = yield* temporaryFolder
      writeFileSync(join(folder, "log"), "")
      let killed: number | undefined
      /** Waits until these processes, and no others, run all shards. */
      const shared = (...processes: ReadonlyArray<ChildProcess>) =>
        Effect.promise(() =>
          pollUntil(
            () => {
              const owners = readLog(folder, killed)
              const running = new Set(owners.values())
              const isShared = running.size === processes.length && processes.every(({ pid = 0 }) => running.has(pid))
              return owners.size === count && isShared ? undefined : JSON.stringify([...owners])
            },
            { timeoutMillis: 60_000 }
          )
        )

      const [ops = 0] = yield* Effect.promise(() => freePorts(1))
      const startHere = start(folder, ops)
      const a = yield* startHere
      const b = yield* startHere
      const c = yield* startHere
      yield* shared(a, b, c)
      killed = a.pid
      yield* Effect.promise(() => end(a, "SIGKILL"))
      yield* shared(b, c)
      // All name the same port: whoever lives answers there.
      yield* Effect.promise(() =>
        pollUntil(
          async () => {
            const answer = await fetch(`http://127.0.0.1:${ops}/v1/shards`).then((response) => response.text(), String)
            return answer.includes('"name":"rooms","shards":12,"unowned":0') ? undefined : answer
          },
          { timeoutMillis: 20_000 }
        )
      )
      const [status, problem] = yield* Effect.promise(async () => {
        const refusal = await fetch(`http://127.0.0.1:${ops}/v1/members/b/drain`, { method: "POST" })
        return [refusal.status, await refusal.text()] as const
      })
      assert.strictEqual(status, 405)
      assert.include(problem, "it drains when it calls drain()")
      b.kill("SIGUSR2")
      yield* shared(c)
      const d = yield* startHere
      yield* shared(c, d)
      yield* Effect.promise(() => end(c, "SIGTERM"))
      // At once: it ended only when its shards ran elsewhere.
      assert.deepStrictEqual(new Set(readLog(folder, killed).values()), new Set([d.pid]))
    })
  )
})

it("a new process joins without waiting for the coordinator's next renewal", async () => {
  const { start } = hostsHere()
  const lease = "1 hour"
  await (await start("a", { lease })).ready()
  const newcomer = await start("b", { lease })
  assert.match(await newcomer.call("key", null, { timeout: "30 seconds" }), /^rooms at [ab]$/)
})
