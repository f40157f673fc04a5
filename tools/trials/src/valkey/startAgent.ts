/** The agent as a process of its own. */
import { join } from "node:path"

import type { ValkeyEvent } from "@coterie/node-agent/engine/valkey"
import { Effect, type Scope } from "effect"

import { killChild, node, scopedChild } from "../harness/children.ts"

/**
 * Starts an agent that measures for `window` before it plans, and returns how to kill it; it is killed with the scope
 * at the latest. `hear` gets what the engine tells.
 */
export const startAgent = (
  window: string,
  nodes: ReadonlyArray<string>,
  hear: (event: ValkeyEvent) => void
): Effect.Effect<Effect.Effect<void>, never, Scope.Scope> =>
  scopedChild([...node, join(import.meta.dirname, "agent.ts"), window, ...nodes], {
    stdio: ["ignore", "pipe", "inherit"],
    onLine: (line) => {
      // Its log is there too.
      if (line.startsWith("{")) hear(JSON.parse(line) as ValkeyEvent)
    }
  }).pipe(Effect.map((child) => Effect.promise(() => killChild(child))))
