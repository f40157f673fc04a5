/** Runs `storedLogs.program.ts` in three processes through faults, and returns the promises that their history breaks. */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { join } from "node:path"
import { createInterface } from "node:readline"

import { Effect } from "effect"
import { expect, onTestFinished } from "vitest"

import { startDatabase } from "./exampleProcesses.ts"
import { brokenPromises } from "./storedLogs.ts"

const patiently = { timeout: 120_000, interval: 100 }

export const runStoredProcesses = async (faults: ReadonlyArray<"kill" | "pause" | "restart the server">) => {
  const server = await startDatabase()
  const calls = []
  const start = () => {
    const program = join(process.env["COTERIE_PROGRAMS"] ?? "", "storedLogs.js")
    const child = spawn(process.execPath, [program, server.url, String(Math.random())], {
      stdio: ["ignore", "pipe", "inherit"]
    })
    const node = { child, exited: once(child, "close"), hasCalled: false, isOver: false }
    createInterface(child.stdout).on("line", (line) => {
      node.hasCalled = true
      if (line === '"over"') node.isOver = true
      else calls.push(JSON.parse(line))
    })
    onTestFinished(async () => void (child.kill("SIGKILL"), await node.exited))
    return node
  }
  /** Waits until nearly all keys have been appended to from now on, so that every shard has an owner. */
  const untilServing = async () => {
    const from = Number(process.hrtime.bigint() / 1000n)
    const served = () => new Set(calls.flatMap(({ id, key, seen, start }) => (id && seen && start > from ? key : [])))
    await expect.poll(() => served().size, patiently).toBeGreaterThan(36)
  }
  const nodes = [start(), start(), start()]
  await untilServing()

  for (const [round, fault] of faults.entries()) {
    const { child, exited } = nodes[round % 3]
    if (fault === "restart the server") await Effect.runPromise(server.node.restart)
    else child.kill(fault === "kill" ? "SIGKILL" : "SIGSTOP")
    await untilServing()
    if (fault === "pause") child.kill("SIGCONT")
    if (fault === "kill") nodes[round % 3] = await exited.then(start)
    await untilServing()
  }

  await expect.poll(() => nodes.every(({ hasCalled }) => hasCalled), patiently).toBe(true)
  for (const { child } of nodes) child.kill("SIGUSR2")
  await expect.poll(() => nodes.every(({ isOver }) => isOver), patiently).toBe(true)
  const query = (sql: string) => Effect.runPromise(server.query(sql))
  await expect.poll(() => query("SELECT count(alarm_at) FROM coterie_entities"), patiently).toBe("0")
  const logs = JSON.parse(await query("SELECT json_object_agg(key, state) FROM coterie_entities"))
  expect(new Set(calls.flatMap(({ seen }) => seen?.by.token ?? [])).size).toBeGreaterThan(1)
  return brokenPromises(calls, new Map(Object.entries(logs)))
}
