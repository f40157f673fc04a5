/** Starts the forwarder as it ships, and sends it routes as an agent does. All of its ports lead to one server. */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { existsSync, mkdtempSync, rmSync } from "node:fs"
import { connect } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { freePorts, pollUntil } from "@coterie/tools-engines"
import { bundleAgent } from "@coterie/tools-trials/harness/bundleAgent"
import { Effect, Schedule, type Scope } from "effect"

export const groups = 45

export interface Forwarder {
  readonly pid: number
  readonly ports: ReadonlyArray<number>
}

/** It ends with the scope. */
export const startForwarder = Effect.fnUntraced(function* (
  target: number
): Effect.fn.Return<Forwarder, never, Scope.Scope> {
  const script = join(yield* bundleAgent, "../program/forwarderProcess.js")
  const cwd = mkdtempSync(join(tmpdir(), "coterie-forwarder-"))
  const child = spawn(process.execPath, [script], { cwd, env: {}, stdio: "inherit" })
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      child.kill("SIGKILL")
      rmSync(cwd, { recursive: true })
    })
  )
  const path = join(cwd, "control")
  yield* Effect.promise(() =>
    pollUntil(() => (existsSync(path) ? undefined : "it has no socket"), { timeoutMillis: 30_000 })
  )
  const ports = yield* Effect.promise(() => freePorts(groups))
  const host = "127.0.0.1"
  const routes = ports.map((port) => ({
    listen: { host, port },
    target: { host, port: target },
    pid: process.pid,
    action: "open"
  }))
  const control = connect(path).on("error", () => {})
  const send = Effect.promise(() => {
    control.write(`${JSON.stringify(routes)}\n`)
    return once(control, "data")
  })
  yield* send
  yield* Effect.forkScoped(Effect.repeat(send, Schedule.spaced("3 seconds")))
  return { pid: child.pid ?? 0, ports }
})
