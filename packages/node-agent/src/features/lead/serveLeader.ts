/** `/leader` for a program that asks over HTTP. */
import { once } from "node:events"
import { createServer } from "node:http"

import type { Election } from "@coterie/election"
import { Effect } from "effect"

import { CliFailure, exitCode } from "../../cli/exit.ts"

/** Answers 200 while this process leads and 503 otherwise, until the scope closes. */
export const serveLeader = Effect.fnUntraced(function* (
  { leadership, self }: Election["Service"],
  { host, port }: { readonly host: string; readonly port: number }
) {
  const run = Effect.runSyncWith(yield* Effect.context())
  const server = createServer((request, response) => {
    if (request.url?.split("?")[0] !== "/leader")
      return void response.writeHead(404).end("only /leader is served here\n")
    const { leader = null, term } = run(leadership)
    const isLeader = leader === self
    response.writeHead(isLeader ? 200 : 503, {
      "content-type": "application/json",
      "cache-control": "no-store"
    })
    response.end(`${JSON.stringify({ isLeader, token: isLeader ? term : null, leader })}\n`)
  })
  yield* Effect.addFinalizer(() => Effect.sync(() => server.close().closeAllConnections()))
  yield* Effect.tryPromise({
    try: () => once(server.listen(port, host), "listening"),
    catch: (cause) =>
      new CliFailure({
        code: exitCode.internal,
        detail: `cannot serve /leader (${String(cause)}); choose another address with --listen`
      })
  })
})
