/** Runs `storedLogs.program.ts` in three processes through faults, and returns the promises that their history breaks. */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { DatabaseSync } from "node:sqlite"

import { Effect } from "effect"
import { expect, onTestFinished } from "vitest"

import { startDatabase } from "./exampleProcesses.ts"
import { brokenPromises } from "./storedLogs.ts"

const patiently = { timeout: 120_000, interval: 100 }

const onPostgres = async () => {
  const { node, query, url } = await startDatabase()
  const ask = (sql: string) => Effect.runPromise(query(sql))
  return {
    url,
    restart: () => Effect.runPromise(node.restart),
    countDeadlines: async () => Number(await ask("SELECT count(alarm_at) FROM coterie_entities")),
    readStates: () => ask("SELECT json_object_agg(key, state) FROM coterie_entities")
  }
}

/** The leases and the states are in one file. */
export const onSqlite = () => {
  const folder = mkdtempSync(join(tmpdir(), "coterie-rebalancer-"))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  const path = join(folder, "app.db")
  const ask = (value: string) => {
    using database = new DatabaseSync(path, { readOnly: true, timeout: 5000 })
    return database.prepare(`SELECT ${value} AS value FROM coterie_entities`).get()["value"]
  }
  return {
    url: `sqlite:${path}`,
    countDeadlines: () => ask("count(alarm_at)"),
    readStates: () => ask("json_group_object(key, json(state))")
  }
}

export const runStoredProcesses = async (
  faults: ReadonlyArray<"kill" | "pause" | "restart the server">,
  startServer = onPostgres
) => {
  const server = await startServer()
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
    if (fault === "restart the server") await server.restart()
    else child.kill(fault === "kill" ? "SIGKILL" : "SIGSTOP")
    await untilServing()
    if (fault === "pause") child.kill("SIGCONT")
    if (fault === "kill") nodes[round % 3] = await exited.then(start)
    await untilServing()
  }

  await expect.poll(() => nodes.every(({ hasCalled }) => hasCalled), patiently).toBe(true)
  for (const { child } of nodes) child.kill("SIGUSR2")
  await expect.poll(() => nodes.every(({ isOver }) => isOver), patiently).toBe(true)
  await expect.poll(server.countDeadlines, patiently).toBe(0)
  const logs = JSON.parse(await server.readStates())
  expect(new Set(calls.flatMap(({ seen }) => seen?.by.token ?? [])).size).toBeGreaterThan(1)
  return brokenPromises(calls, new Map(Object.entries(logs)))
}
