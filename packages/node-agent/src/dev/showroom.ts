/**
 * The page of the demo, on a port of the demo's own process: it survives whichever node a visitor kills. Requests for
 * the API go on to a node that is well. The routes that hurt nodes exist only here, never in an agent.
 */
import { once } from "node:events"
import { createServer, type IncomingMessage, request, type ServerResponse } from "node:http"
import { pipeline } from "node:stream"

import { isLoopback } from "@coterie/membership/internal/hostPort"
import { pagePaths } from "@coterie/rebalancer/internal/servePage"
import { Effect, FiberSet } from "effect"

import { ownPageOf } from "../api/guard/readCaller.ts"
import { agentPage } from "../features/ui/agentPage.ts"
import { faults, isPresent } from "./core/demoState.ts"
import { showroomReport } from "./core/faults.ts"
import { Demo } from "./Demo.ts"

/** Serves the page on a free port of the loopback interface until the scope closes, and returns its origin. */
export const serveShowroom = Effect.gen(function* () {
  const demo = yield* Demo
  const run = yield* FiberSet.makeRuntime()
  const forwarded = new Map<ServerResponse, string>()
  const server = createServer((asked, response) =>
    run(Effect.onError(answer({ demo, forwarded }, asked, response), () => Effect.sync(() => response.destroy())))
  )
  yield* Effect.acquireRelease(
    Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening")),
    () => Effect.sync(() => server.close().closeAllConnections())
  )
  const address = server.address()
  return `http://127.0.0.1:${typeof address === "object" ? address?.port : 0}`
})

interface Showroom {
  readonly demo: Demo["Service"]
  /** The answers that nodes still owe, each with its node. */
  readonly forwarded: Map<ServerResponse, string>
}

const answer = Effect.fnUntraced(function* (showroom: Showroom, asked: IncomingMessage, response: ServerResponse) {
  const { demo } = showroom
  const [path = ""] = (asked.url ?? "").split("?")
  if (!isLoopback(URL.parse(`http://${asked.headers.host}`)?.hostname ?? "unknown"))
    return sendJson(response, 403, { detail: "the demo answers only at 127.0.0.1" })
  const pagePath = pagePaths.find((known) => known === path)
  if (pagePath !== undefined) {
    const { body, headers, status } = yield* Effect.promise(() => agentPage(pagePath, {}))
    const sent = pagePath === "/ui" ? Buffer.from(body).toString().replace("<body", "<body data-showroom") : body
    return void response.writeHead(status, headers).end(sent)
  }
  if (path === "/dev/state")
    return sendJson(response, 200, showroomReport(yield* demo.state, yield* demo.elapsedMillis))
  if (path.startsWith("/dev/")) return yield* hurt(showroom, path, asked, response)
  const { nodes } = yield* demo.state
  const node =
    nodes.find(isPresent) ?? nodes.find(({ faults, phase }) => phase === "running" && !faults.includes("stopped"))
  if (node?.opsUrl === undefined || !path.startsWith("/")) return void response.destroy()
  showroom.forwarded.set(response, node.id)
  response.on("close", () => showroom.forwarded.delete(response))
  forward(node.opsUrl, asked, response)
})

/** `POST /dev/nodes/NODE/FAULT` begins a fault, and `DELETE` ends it. */
const hurt = Effect.fnUntraced(function* (
  { demo, forwarded }: Showroom,
  path: string,
  { headersDistinct, method }: IncomingMessage,
  response: ServerResponse
) {
  const [, node = "", name] = /^\/dev\/nodes\/(\w+)\/(\w+)$/.exec(path) ?? []
  const fault = faults.find((known) => known === name)
  if (fault === undefined || !Object.hasOwn(demo.latencies, node) || (method !== "POST" && method !== "DELETE"))
    return sendJson(response, 404, { detail: "no such node, fault or method" })
  const headers = Object.fromEntries(Object.entries(headersDistinct).map(([key, values]) => [key, values?.[0]]))
  if (ownPageOf(headers)?.isLoopback !== true)
    return sendJson(response, 403, { detail: "only the demo's own page may do this" })
  yield* demo.setFault(node, fault, method === "POST")
  // A frozen node would hold the page's requests until they time out.
  if (fault === "stopped") for (const [owed, debtor] of forwarded) if (debtor === node) owed.destroy()
  sendJson(response, 200, {})
})

/** The headers go on as they are, so that the agent's own guard decides. */
const forward = (opsUrl: string, asked: IncomingMessage, response: ServerResponse): void => {
  const onward = request(opsUrl, { path: asked.url, method: asked.method, headers: asked.headers }, (answered) => {
    // `close` comes some time after `destroy`, and until then `pipeline` would throw.
    if (response.destroyed) return
    pipeline(answered, response.writeHead(answered.statusCode ?? 502, answered.headers), () => undefined)
  })
  onward.on("error", () => response.destroy())
  response.on("close", () => onward.destroy())
  asked.pipe(onward)
}

const sendJson = (response: ServerResponse, status: number, body: object): void =>
  void response
    .writeHead(status, { "content-type": status === 200 ? "application/json" : "application/problem+json" })
    .end(JSON.stringify(body))
