/** `coterie sql --listen`: accepts PostgreSQL's clients on loopback, and gives each its own engine. */
import { randomBytes } from "node:crypto"
import { createServer, isIPv4, type Server, type Socket } from "node:net"

import { formatHostPort } from "@coterie/membership/internal/hostPort"
import { Effect, Exit, Fiber, FiberSet, Schema, Scope } from "effect"

import { CliFailure, exitCode, usageError } from "../../../cli/exit.ts"
import { note, printReport } from "../../../cli/print/output.ts"
import { environment } from "../../../cli/process/environment.ts"
import { StopSignal } from "../../../cli/StopSignal.ts"
import type { Asking } from "../../../tables/Table.ts"
import type { StartEngine } from "../engine/engineStarter.ts"
import type { SessionOptions } from "../session/Session.ts"
import { type Listener, serveConnection } from "./serveConnection.ts"

export interface Address {
  readonly host: string
  readonly port: number
}

/** Sockets, also those that have not logged in. Further ones are closed without an answer. */
const socketsMax = 64

const Listening = Schema.Struct({ schema: Schema.Literal("sql-listen/v1"), url: Schema.String })

/** Fails unless the address is a loopback address. */
export const checkAddress = ({ host }: Address): Effect.Effect<void, CliFailure> =>
  host === "localhost" || host === "::1" || (isIPv4(host) && host.startsWith("127."))
    ? Effect.void
    : usageError(
        `--listen takes a loopback address such as 127.0.0.1, not ${host}, because the console has no TLS; from another machine, use an SSH tunnel`
      )

/** Prints the URL for clients, and serves them until SIGINT or SIGTERM. */
export const listen = Effect.fnUntraced(function* (
  address: Address,
  startEngine: StartEngine,
  options: SessionOptions
) {
  const given = environment["COTERIE_SQL_PASSWORD"] ?? ""
  const listener: Listener = {
    ...options,
    password: given === "" ? randomBytes(18).toString("base64url") : given,
    takeEngine: (yield* keepSpare(startEngine)).take,
    sessions: new Map()
  }
  const fork = yield* FiberSet.makeRuntime<Asking>()
  const server = yield* openServer(address, (socket) => void fork(serveConnection(socket, listener)))
  const bound = server.address()
  const port = typeof bound === "object" && bound !== null ? bound.port : address.port
  const url = `postgresql://coterie${given === "" ? `:${listener.password}` : ""}@${formatHostPort({ ...address, port })}/coterie`
  const stopped = yield* (yield* StopSignal).claim
  yield* printReport(Listening, { schema: "sql-listen/v1", url }, () => [url])
  yield* note("listening; connect with psql or a driver at this URL, and stop with Ctrl-C")
  yield* stopped
})

const openServer = ({ host, port }: Address, onSocket: (socket: Socket) => void) =>
  Effect.acquireRelease(
    Effect.callback<Server, CliFailure>((resume) => {
      const server = createServer({ noDelay: true }, onSocket)
      server.maxConnections = socketsMax
      server.on("error", ({ code, message }: NodeJS.ErrnoException) => {
        const detail =
          code === "EADDRINUSE"
            ? `port ${port} on ${host} is in use; stop the process that holds it, or choose another with --listen=HOST:PORT`
            : `cannot listen at ${formatHostPort({ host, port })}: ${message}`
        resume(Effect.fail(new CliFailure({ code: exitCode.internal, detail })))
      })
      server.listen({ host, port }, () => resume(Effect.succeed(server)))
    }),
    (server) => Effect.sync(() => server.close())
  )

/** Keeps one engine started, so that a client need not wait for its own. */
const keepSpare = Effect.fnUntraced(function* (startEngine: StartEngine) {
  const outer = yield* Effect.scope
  const startSpare = Effect.gen(function* () {
    const scope = yield* Scope.fork(outer)
    return { scope, engine: yield* Effect.forkIn(Scope.provide(startEngine, scope), scope) }
  })
  let spare = yield* startSpare
  const swap = Effect.gen(function* () {
    const next = yield* startSpare
    const taken = spare
    spare = next
    return taken
  })
  const take: StartEngine = Effect.flatMap(
    Effect.acquireRelease(swap, ({ scope }) => Scope.close(scope, Exit.void)),
    ({ engine }) => Fiber.join(engine)
  )
  return { take }
})
