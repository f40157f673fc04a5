/** The routes that every agent has. */
import { Effect } from "effect"

import type { Feature } from "../Feature.ts"
import { serveElection } from "./election/handlers.ts"
import { eventKindsOf } from "./events/AgentEvent.ts"
import { serveEvents } from "./events/handlers.ts"
import { serveHealth } from "./health/handlers.ts"
import { serveReload } from "./reload/handlers.ts"
import { serveStatus } from "./status/handlers.ts"
import { statusFieldsOf } from "./status/StatusField.ts"

/**
 * Serves the probes, the agents' leader and reloads, and the events and the status with what these features add to
 * them.
 */
export const serveRuntime = Effect.fnUntraced(function* (features: ReadonlyArray<Feature>) {
  yield* serveHealth
  yield* serveElection
  yield* serveEvents(yield* eventKindsOf(features))
  yield* serveStatus(statusFieldsOf(features))
  yield* serveReload
})
