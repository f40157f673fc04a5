/** Starts the feature `ui`. */
import { type PagePath, pagePaths } from "@coterie/rebalancer/internal/servePage"
import { Effect, Layer } from "effect"
import { HttpRouter, type HttpServerRequest, HttpServerResponse } from "effect/http"

import { Routes } from "../../api/Routes.ts"
import { agentPage } from "./agentPage.ts"

const respond = (path: PagePath) => (request: HttpServerRequest.HttpServerRequest) =>
  Effect.promise(async () => {
    // The router takes `/ui/` for `/ui`, but the page's relative addresses differ there.
    const asked = path === "/ui" && /^[^?]*\/(\?|$)/.test(request.url) ? "/ui/" : path
    const { body, headers, status } = await agentPage(asked, request.headers)
    return HttpServerResponse.uint8Array(body, { status, headers, contentType: headers["content-type"] })
  })

const pageRoutes = pagePaths
  .filter((path) => path !== "/ui/")
  .map((path) => HttpRouter.route("GET", path, respond(path)))

export const uiLayer = Layer.effectDiscard(
  Routes.use((routes) => Effect.forEach(pageRoutes, (route) => routes.addStatic(route)))
)
