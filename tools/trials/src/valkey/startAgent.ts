/** The agent as a process of its own. */
import { spawn } from "node:child_process"
import { join } from "node:path"
import { createInterface } from "node:readline"

import type { ValkeyEvent } from "@coterie/node-agent/engine/valkey"
import { Effect, type Scope } from "effect"

/**
 * Starts an agent that measures for `window` before it plans, and returns how to kill it; it is killed with the scope
 * at the latest. `hear` gets what the engine tells.
 */
export const startAgent = (
  window: string,
  nodes: ReadonlyArray<string>,
  hear: (event: ValkeyEvent) => void
): Effect.Effect<Effect.Effect<void>, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const command = ["--conditions=@coterie/source", join(import.meta.dirname, "agent.ts"), window, ...nodes]
      const child = spawn(process.execPath, command, { stdio: ["ignore", "pipe", "inherit"] })
      createInterface(child.stdout).on("line", (line) => {
        // Its log is there too.
        if (line.startsWith("{")) hear(JSON.parse(line) as ValkeyEvent)
      })
      return Effect.sync(() => void child.kill("SIGKILL"))
    }),
    (kill) => kill
  )
