/**
 * Hosts of `runShards` in the test's own process, on real sockets and a real SQLite file, with a record of what they
 * run.
 */
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

import { pollUntil } from "@coterie/tools-engines"
import { assert, onTestFinished } from "vitest"

import { type RunningShards, runShards, type RunShardsOptions } from "../../src/runShards.ts"

/** Waits until the condition holds. */
export const until = (condition: () => boolean | Promise<boolean>) =>
  pollUntil(async () => ((await condition()) ? undefined : `not yet: ${String(condition)}`), {
    timeoutMillis: 45_000
  })

/** A folder for one test; its hosts stop with the test, which fails if a shard ran twice or a token did not rise. */
export const hostsHere = () => {
  const folder = mkdtempSync(join(tmpdir(), "coterie-"))
  const started: Array<RunningShards> = []
  const owners = new Map<string, string>()
  const tokens = new Map<string, number>()
  const faults: Array<string> = []
  const warnings: Array<string> = []
  const warn = (_: object, message: string) => void warnings.push(message)
  onTestFinished(async () => {
    await Promise.all(started.map(({ stop }) => stop()))
    rmSync(folder, { recursive: true })
    assert.isEmpty(faults, faults.join("\n"))
  })

  const start = async (self: string, options: Partial<RunShardsOptions> = {}) => {
    const { name = "rooms", store = `sqlite:${join(folder, "app.db")}` } = options
    const host = await runShards({
      name,
      shards: 4,
      self,
      lease: "1 second",
      ...(options.peers === undefined
        ? { store }
        : { secret: "sixteen characters", stateFile: join(folder, `${name}-${self}`) }),
      signal: new AbortController().signal,
      logger: { debug: () => {}, info: () => {}, warn, error: warn },
      run: (number, { answer, signal, token }) => {
        const shard = `${typeof store === "string" ? store : "pool"} ${name} ${number}`
        if (owners.has(shard)) faults.push(`${shard} starts at ${self} and runs at ${owners.get(shard)}`)
        if (token <= (tokens.get(shard) ?? 0)) faults.push(`${shard} starts at ${self} with ${token}`)
        owners.set(shard, self)
        tokens.set(shard, token)
        signal.addEventListener("abort", () => owners.delete(shard))
        answer(() => `${name} at ${self}`)
      },
      ...options
    })
    started.push(host)
    return host
  }

  return {
    folder,
    start,
    warnings,
    /** How many shards a host runs. */
    runs: (self: string) => [...owners.values()].filter((owner) => owner === self).length,
    /** Runs a statement in the hosts' database, and returns its rows. */
    sql: (statement: string) => {
      const database = new DatabaseSync(join(folder, "app.db"), { timeout: 5000 })
      try {
        return database.prepare(statement).all()
      } finally {
        database.close()
      }
    }
  }
}
