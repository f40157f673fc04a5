/** The listener for operators: probes, state, metrics. */
import { createServer, type Server } from "node:http"
import { createServer as createTlsServer } from "node:https"
import type { Server as TlsServer } from "node:tls"

import { formatHostPort, type HostPort } from "@coterie/membership/internal/hostPort"
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import { ByteSize, Duration, Effect, Layer, Metric } from "effect"
import { HttpIncomingMessage, HttpRouter, HttpServer, type HttpServerError, ProblemDetails } from "effect/http"
import { PrometheusMetrics } from "effect/observability"

import { AgentFailed } from "../../AgentFailed.ts"
import { checkTlsFiles } from "../../config/files/certificates.ts"
import type { FileSet } from "../../config/files/FilesInUse.ts"
import { followFiles } from "../../config/files/followFiles.ts"
import { plainLines } from "../../config/files/readArmoured.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { Health } from "../../Health.ts"
import type { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { codeOf, messageOf } from "../../system/attempt.ts"
import { CarriesFiles, CarriesSecrets } from "../apiOf.ts"
import { ApiServer } from "../ApiServer.ts"
import { forwardedRequests } from "../forward.ts"
import { guardRoutes } from "../guard/guardRoutes.ts"
import { Routes } from "../Routes.ts"
import { mountGroups, routesMarked } from "./mountRoutes.ts"
import { limitBodies } from "./uploads.ts"

/** Maximum number of open connections. Further connections are closed immediately. */
const connectionsMax = 512

/** Maximum size of a request's body. The bodies of this API are small. */
const bodyMax = ByteSize.kibibytes(64)

/** How long requests in progress may take to end when the agent stops. */
const gracefulShutdownTimeout = Duration.seconds(2)

/** Node's server rejects slow or huge requests by itself, before any of our code runs. */
export const limits = {
  connectionsCheckingInterval: 1_000,
  headersTimeout: 5_000,
  requestTimeout: 10_000,
  keepAliveTimeout: 65_000,
  keepAlive: true,
  handshakeTimeout: 5_000,
  maxHeaderSize: 16_384
}

/**
 * Serves `Routes` on `api.ops`, or on the given server, until the scope closes. Fails with `AgentFailed` when the port
 * cannot be opened.
 */
export const listen = (
  config: RuntimeConfig,
  given?: Layer.Layer<HttpServer.HttpServer>
): Layer.Layer<ApiServer, AgentFailed, Health | PeerNetwork | Routes> =>
  Layer.effect(ApiServer, announce(config.api.tls !== undefined)).pipe(
    Layer.provide(
      HttpRouter.serve(Layer.unwrap(guardedRoutes(config)), {
        disableListenLog: true,
        disableLogger: true,
        // The default of 100 is shorter than the name of a group may be. The schemas of the routes set the limits.
        routerConfig: { maxParamLength: 8192 }
      })
    ),
    Layer.provide(given ?? listener(config.api)),
    Layer.provide(Layer.succeed(HttpIncomingMessage.MaxBodySize, bodyMax)),
    Layer.provide(NodeHttpServer.layerHttpServices)
  )

const announce = Effect.fnUntraced(function* (isEncrypted: boolean) {
  const health = yield* Health
  const { address } = yield* HttpServer.HttpServer
  yield* health.completePhase("bind")
  const url = HttpServer.formatAddress(address)
  return { url: isEncrypted ? url.replace(/^http:/, "https:") : url }
})

const listener = ({ ops, tls }: RuntimeConfig["api"]) => {
  if (tls === undefined) return serveOn(limitBodies(createServer(limits)), ops, "api.ops")
  const server = limitBodies(createTlsServer(limits))
  const followed = followFiles("api.tls", tls, (texts) => useCertificate(server, tls, texts))
  return Layer.unwrap(Effect.as(followed, serveOn(server, ops, "api.ops")))
}

/** Serves new connections with this PEM certificate and key. If they are invalid, it fails and keeps the old ones. */
const useCertificate = Effect.fnUntraced(function* (
  server: TlsServer,
  paths: FileSet,
  { cert = "", key = "" }: FileSet
) {
  yield* checkTlsFiles(paths, { cert, key })
  yield* Effect.try({
    try: () => server.setSecureContext({ cert: plainLines(cert), key: plainLines(key) }),
    catch: (cause) => `${paths.cert} and ${paths.key} cannot be used together: ${messageOf(cause)}`
  })
})

/** Opens the address of the configuration's `key`. Fails with `AgentFailed` when it cannot. */
export const serveOn = (server: Server, address: HostPort, key: string) => {
  server.maxConnections = connectionsMax
  server.on("drop", () => {
    Effect.runSync(Metric.update(droppedConnections, 1))
    // Makes room for clients with a request. Connections that have never sent one are closed by `limits`.
    server.closeIdleConnections()
  })
  // This finalizer runs after requests have had time to end, and before the server waits for its last connection.
  // So an idle client cannot delay the stop.
  const closeConnections = Layer.effectDiscard(
    Effect.addFinalizer(() => Effect.sync(() => server.closeAllConnections()))
  )
  return closeConnections.pipe(
    Layer.provideMerge(NodeHttpServer.layerServer(() => server, { ...address, gracefulShutdownTimeout })),
    Layer.catch((error) => Layer.effect(HttpServer.HttpServer, Effect.fail(listenFailed(address, key, error))))
  )
}

const droppedConnections = Metric.counter("http_dropped_connections_total", {
  description: "Connections to the operators' API that were closed because there were too many",
  incremental: true
})

const listenFailed = (address: HostPort, key: string, { cause }: HttpServerError.ServeError): AgentFailed => {
  const where = formatHostPort(address)
  const code = codeOf(cause) || String(cause)
  switch (code) {
    case "EADDRINUSE":
      return new AgentFailed({
        key,
        detail: `${where} is in use; stop the process that holds it or choose another port`
      })
    case "EACCES":
      return new AgentFailed({ key, detail: `${where} needs privileges; choose a port of 1024 or higher` })
    case "EADDRNOTAVAIL":
    case "ENOTFOUND":
      return new AgentFailed({
        key,
        detail: `${address.host} is not an address of this machine; choose a local address`
      })
    default:
      return new AgentFailed({ key, detail: `listening on ${where} failed with ${code}` })
  }
}

const notFound = ProblemDetails.toResponse({
  type: "about:blank",
  status: 404,
  title: "Not Found",
  detail: "no such path or method; /openapi.json lists them"
})

/** Answers unknown paths with a problem document, like every other error. HEAD is left out: it falls back to GET. */
const unknownPaths = HttpRouter.addAll(
  (["GET", "POST", "PUT", "PATCH", "DELETE"] as const).map((method) =>
    HttpRouter.route(method, "*", Effect.succeed(notFound))
  )
)

const guardedRoutes = Effect.fnUntraced(function* (config: RuntimeConfig) {
  const routes = yield* Routes
  const groups = yield* routes.groups
  return Layer.mergeAll(
    mountGroups(groups),
    HttpRouter.addAll(yield* routes.plain),
    forwardedRequests(config),
    PrometheusMetrics.layerHttp({ prefix: "coterie" }),
    unknownPaths
  ).pipe(
    Layer.provide(guardRoutes(config, routesMarked(groups, CarriesSecrets), routesMarked(groups, CarriesFiles))),
    Layer.merge(HttpRouter.addAll(yield* routes.static))
  )
})
