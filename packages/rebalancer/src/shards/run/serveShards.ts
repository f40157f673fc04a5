/**
 * Lets `coterie shards`, a browser and Prometheus ask a program with `runShards` or `ShardCluster`, on this machine
 * only.
 */
import { once } from "node:events"
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http"
import { isIP } from "node:net"

import { Effect, Layer, Metric, Schedule } from "effect"
import { HttpRouter, HttpServer } from "effect/http"
import { HttpApiBuilder, HttpApiMiddleware } from "effect/http-api"

import { pagePaths, servePage } from "../../servePage.ts"
import { closeHandlers } from "../api/closeHandlers.ts"
import { EntityCloseApi } from "../api/ShardsApi.ts"
import { shardRoutes } from "../api/shardsHandlers.ts"
import { ShardDirectory } from "../node/ShardDirectory.ts"
import { combineDirectories } from "./combineDirectories.ts"
import { metricsText, metricsType } from "./metricsText.ts"
import { sharedByProcess } from "./sharedByProcess.ts"

/** How soon a process checks again whether the port is free. */
const retryInterval = "1 second"

/**
 * Answers on this port of the loopback interface until the scope closes. Any process can answer for all, so several may
 * name the same port: one has it, and when that one stops another takes it. Kinds of shards in one process share it.
 */
export const serveShards = (name: string, port: number): Layer.Layer<never, never, ShardDirectory> =>
  Layer.effectDiscard(
    Effect.gen(function* () {
      const { directories, registries } = yield* servers(String(port), name, serve(port))
      directories.set(name, yield* ShardDirectory)
      registries.set(name, yield* Metric.MetricRegistry)
      yield* Effect.addFinalizer(() => Effect.sync(() => [directories.delete(name), registries.delete(name)]))
    })
  )

const servers = sharedByProcess<Effect.Success<ReturnType<typeof serve>>>()

const closeRoute = HttpApiBuilder.layer(EntityCloseApi).pipe(
  Layer.provide(closeHandlers),
  Layer.provide([HttpApiMiddleware.layerProblemDetails({ includeDetails: true }), HttpServer.layerServices])
)

/** Answers for the clusters that are put into the maps that it returns. */
const serve = Effect.fnUntraced(function* (port: number) {
  const directories = new Map<string, ShardDirectory["Service"]>()
  const registries = new Map<string, Metric.MetricRegistry>()
  const routes = Layer.provide(
    Layer.merge(shardRoutes, closeRoute),
    Layer.succeed(ShardDirectory, combineDirectories(directories))
  )
  const { handler } = yield* Effect.acquireRelease(
    Effect.sync(() => HttpRouter.toWebHandler(routes, { disableLogger: true })),
    ({ dispose }) => Effect.promise(dispose)
  )
  yield* Effect.acquireRelease(
    Effect.tryPromise(() => listen(port, { handler, metrics: () => metricsText(registries.values()) })),
    close
  ).pipe(
    Effect.retry({ while: isTaken, schedule: Schedule.spaced(retryInterval) }),
    Effect.catch(({ cause }) =>
      Effect.logError(`coterie shards cannot ask here: port ${port} cannot be opened`, cause)
    ),
    Effect.forkScoped
  )
  return { directories, registries }
})

/** Another process has the port, most likely one of ours. */
const isTaken = ({ cause }: { readonly cause?: unknown }): boolean =>
  cause instanceof Error && "code" in cause && cause.code === "EADDRINUSE"

interface Routes {
  readonly handler: (request: Request) => Promise<Response>
  readonly metrics: () => string
}

const listen = async (port: number, routes: Routes): Promise<Server> => {
  const server = createServer((message, response) => {
    answer(routes, message, response).catch(() => response.destroy())
  })
  server.listen(port, "127.0.0.1")
  await once(server, "listening")
  return server
}

const close = (server: Server) =>
  Effect.callback<void>((resume) => {
    server.close(() => resume(Effect.void))
    server.closeAllConnections()
  })

/** What `coterie drain` prints when it is asked here. */
const onlyShows = {
  type: "about:blank",
  title: "Method Not Allowed",
  status: 405,
  detail:
    "this is a program with runShards or ShardCluster, whose API can change nothing but close an entity: it drains when it calls drain(), or when it is stopped with SIGTERM"
}

const page = servePage(async () => (await import("../../page/builtPage.ts")).builtPage)

const answer = async (
  { handler, metrics }: Routes,
  { headers, method, url = "/" }: IncomingMessage,
  response: ServerResponse
): Promise<void> => {
  const isClose = method === "POST" && url.startsWith("/v1/entity/close?")
  if (method !== "GET" && !isClose)
    return void response
      .writeHead(405, { allow: "GET", "content-type": "application/problem+json" })
      .end(JSON.stringify(onlyShows))
  // A name that a web page chose may lead here as well.
  const host = URL.parse(`http://${headers.host ?? ""}`)?.hostname ?? ""
  if (host !== "localhost" && isIP(host) === 0) return void response.writeHead(403).end()
  // Any web page can have a browser send a POST here, but the browser then names that page.
  if (isClose && headers.origin !== undefined) return void response.writeHead(403).end()
  const wanted = URL.parse(`http://127.0.0.1${url}`)
  if (wanted === null || !url.startsWith("/")) return void response.writeHead(400).end()
  if (wanted.pathname === "/metrics")
    return void response.writeHead(200, { "content-type": metricsType }).end(metrics())
  const pagePath = pagePaths.find((path) => path === wanted.pathname)
  if (pagePath !== undefined) {
    const file = await page(pagePath, headers)
    return void response.writeHead(file.status, file.headers).end(file.body)
  }
  const answered = await handler(new Request(wanted, { method }))
  response.writeHead(answered.status, Object.fromEntries(answered.headers)).end(await answered.text())
}
