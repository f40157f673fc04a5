import { Effect } from "effect"

import type { ServerStatus } from "./ClusterSurvey.ts"
import { readAllSettings } from "./core/allSettings.ts"

/** Asks a server for all of its settings. `ifGranted` gives undefined for a command that the server refuses. */
export const askConfig = <E>(
  ifGranted: (command: string, pattern: string) => Effect.Effect<unknown, E>
): Effect.Effect<Pick<ServerStatus, "config">, E> =>
  Effect.map(ifGranted("CONFIG GET", "*"), (reply) => (reply === undefined ? {} : { config: readAllSettings(reply) }))
