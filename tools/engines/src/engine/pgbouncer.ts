/** Starts PgBouncer in front of a PostgreSQL server. */
import { writeFileSync } from "node:fs"
import { join } from "node:path"

import { Effect, type Scope } from "effect"

import type { EngineStartError } from "../EngineError.ts"
import { freePorts } from "../freePorts.ts"
import { launchCluster, type LaunchOptions } from "../launchCluster.ts"
import { listens } from "../listens.ts"
import { type Postgres, unprivilegedUser } from "./postgres.ts"

/** Options of a pooler. */
export interface PgBouncerOptions extends LaunchOptions {
  /** When a connection to the server goes to another client. Default `transaction`. */
  readonly poolMode?: "session" | "transaction" | "statement"
  /** Replaces the databases and the pools' settings. It must end in the section `[pgbouncer]`. */
  readonly settings?: string
}

/**
 * Starts a pooler that lets the server's superuser through from loopback, waits until it listens, and answers the
 * server's URL by way of it. By default it has two connections to the server. Ends with the scope.
 */
export const startPgBouncer = (
  { node }: Postgres,
  options: PgBouncerOptions = {}
): Effect.Effect<string, EngineStartError, Scope.Scope> =>
  Effect.gen(function* () {
    const { nodes } = yield* launchCluster("pgbouncer", options, async ({ directory, program }) => {
      const [port = 0] = await freePorts(1)
      const user = unprivilegedUser()
      const settings = join(directory, "pgbouncer.ini")
      writeFileSync(join(directory, "users.txt"), '"coterie" ""\n')
      writeFileSync(settings, settingsText(port, node.ports["client"] ?? 0, options))
      return {
        nodes: [
          {
            id: "pgbouncer",
            url: node.url.replace(/:\d+\//, `:${port}/`),
            ports: { client: port },
            process: { command: [program, settings], directory, ...(user === undefined ? {} : { user }) },
            ready: () => listens(port)
          }
        ]
      }
    })
    return nodes[0]?.node.url ?? ""
  })

const settingsText = (port: number, serverPort: number, options: PgBouncerOptions) => `
${options.settings ?? defaultSettings(serverPort, options)}
listen_addr = 127.0.0.1
listen_port = ${port}
unix_socket_dir =
auth_type = trust
auth_file = users.txt
`

const defaultSettings = (serverPort: number, { poolMode = "transaction" }: PgBouncerOptions) => `
[databases]
* = host=127.0.0.1 port=${serverPort}
[pgbouncer]
pool_mode = ${poolMode}
default_pool_size = 2
`
