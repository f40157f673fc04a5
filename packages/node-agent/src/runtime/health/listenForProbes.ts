/** The listener of `api.probes`. It needs no guard, because its answers name no node and change nothing. */
import { createServer } from "node:http"

import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import { Effect, Layer } from "effect"
import { HttpRouter, HttpServerRequest, ProblemDetails } from "effect/http"

import type { AgentFailed } from "../../AgentFailed.ts"
import { isReading } from "../../api/guard/core/access.ts"
import { Routes } from "../../api/Routes.ts"
import { limits, serveOn } from "../../api/server/listen.ts"
import { mountGroups } from "../../api/server/mountRoutes.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { HealthGroup } from "./api.ts"
import { probePaths } from "./handlers.ts"

/**
 * Serves the probes until the scope closes, if `api.probes` is set. Fails with `AgentFailed` when the port cannot be
 * opened.
 */
export const listenForProbes = ({ api }: RuntimeConfig): Layer.Layer<never, AgentFailed, Routes> =>
  api.probes === undefined
    ? Layer.empty
    : HttpRouter.serve(Layer.unwrap(probeRoutes), { disableListenLog: true, disableLogger: true }).pipe(
        Layer.provide(serveOn(createServer(limits), api.probes, "api.probes")),
        Layer.provide(NodeHttpServer.layerHttpServices)
      )

/** Taken from `Routes`, so that a feature which replaces a probe replaces it on both ports. */
const probeRoutes = Effect.gen(function* () {
  const routes = yield* Routes
  return Layer.mergeAll(
    mountGroups((yield* routes.groups).filter(({ group }) => group.identifier === HealthGroup.identifier)),
    HttpRouter.addAll((yield* routes.plain).filter(({ path }) => probePaths.has(path))),
    refuseOthers
  )
})

const notFound = ProblemDetails.toResponse({
  type: "about:blank",
  status: 404,
  title: "Not Found",
  detail: "this port answers only /health/live, /health/startup and /health/ready; the API is at api.ops"
})

const refuseOthers = HttpRouter.middleware(
  (handler) =>
    Effect.flatMap(HttpServerRequest.HttpServerRequest, ({ method, url }) =>
      isReading(method) && probePaths.has(url.replace(/\?.*/, "")) ? handler : Effect.succeed(notFound)
    ),
  { global: true }
)
