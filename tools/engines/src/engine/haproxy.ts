/** Starts HAProxy with a given configuration. */
import { writeFileSync } from "node:fs"
import { join } from "node:path"

import { Effect, type Scope } from "effect"

import type { EngineStartError } from "../EngineError.ts"
import { freePorts } from "../freePorts.ts"
import { launchCluster } from "../launchCluster.ts"
import { listens } from "../listens.ts"

/**
 * Starts HAProxy with the configuration for a free address on loopback, waits until it listens there, and answers its
 * URL. Ends with the scope.
 */
export const startHaproxy = (
  configuration: (address: string) => string
): Effect.Effect<string, EngineStartError, Scope.Scope> =>
  launchCluster("haproxy", {}, async ({ directory, program }) => {
    const [port = 0] = await freePorts(1)
    const file = join(directory, "haproxy.cfg")
    writeFileSync(file, configuration(`127.0.0.1:${port}`))
    const process = { command: [program, "-db", "-f", file] } as const
    return {
      nodes: [
        {
          id: "haproxy",
          url: `http://127.0.0.1:${port}`,
          ports: { client: port },
          process,
          ready: () => listens(port)
        }
      ]
    }
  }).pipe(Effect.map(({ nodes }) => nodes[0]?.node.url ?? ""))
