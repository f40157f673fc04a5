/**
 * The middleware in front of every route. It refuses unauthorized callers, passes the caller to the handler, and writes
 * an audit line for each change.
 */
import { Effect, Exit, Metric, Option, Schema } from "effect"
import { HttpRouter, HttpServerRequest, HttpServerRespondable, HttpServerResponse, ProblemDetails } from "effect/http"

import { type ApiTokens, parseTokens } from "../../config/files/apiTokens.ts"
import { followFiles } from "../../config/files/followFiles.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { hostOf } from "../../core/hostOf.ts"
import { Caller } from "../Caller.ts"
import { MutationRefused } from "../problems.ts"
import { localHeader, readOnlyHeader } from "./callerHeaders.ts"
import { type AccessRules, type Asking, isReading, type Refusal, refusalOf } from "./core/access.ts"
import { type LocalSecret, openLocalSecret } from "./localSecret.ts"
import { type Destination, LocalOffer } from "./localToken.ts"
import { readAsking } from "./readCaller.ts"

/** Guards every route that it is provided to. Fails with `AgentFailed` when the tokens cannot be read. */
export const guardRoutes = (
  config: RuntimeConfig,
  secretRoutes: ReadonlySet<string>,
  fileRoutes: ReadonlySet<string>
) =>
  HttpRouter.middleware(
    Effect.gen(function* () {
      const { api, cluster } = config
      const tokens = api.tokens_file === undefined ? undefined : yield* followTokens(api.tokens_file)
      const local = tokens === undefined ? undefined : yield* openLocalSecret(config)
      const rules = {
        allowRemoteChanges: api.allowRemoteChanges,
        hasTokens: api.tokens_file !== undefined,
        localRole: api.grantEveryLocalUser,
        cluster,
        hosts: [...(api.hosts ?? []), ...ownNames(config)],
        secretRoutes
      }
      return (handler) =>
        Effect.gen(function* () {
          const request = yield* HttpServerRequest.HttpServerRequest
          const { route } = yield* HttpRouter.RouteContext
          const given = yield* Caller
          const body = { isSecret: secretRoutes.has(route.path), isFile: fileRoutes.has(route.path) }
          // What another agent hands on was allowed there.
          if (given.via !== undefined) return yield* audited(handler, given, body)
          const accepted = tokens && local && { tokens: tokens(), localSecret: local.secret }
          const { asking, caller, to } = readAsking(request, route.path, accepted)
          const refusal = refusalOf(asking, rules)
          const wantsOffer = local !== undefined && asking.isLocal && localHeader in request.headers
          if (refusal !== undefined)
            // The command sends its request again, and only that one counts.
            return yield* wantsOffer && asking.token === undefined && refusal.reason === "unauthorized"
              ? withOffer(unauthorized(refusal.detail), local, to)
              : refuse(refusal)
          const response = yield* audited(handler, caller, body)
          if (wantsOffer) return yield* withOffer(response, local, to)
          return asking.ownPage === undefined ? response : markReadOnly(response, asking, rules)
        })
    })
  ).layer

/** The names that the operator has given this node. */
const ownNames = ({ api, membership, node }: RuntimeConfig): ReadonlyArray<string> =>
  [api.ops.host, hostOf(node.advertise), hostOf(membership.peers.find(({ id }) => id === node.id)?.address)].flatMap(
    (name) => name?.replace(/\.$/, "") ?? []
  )

/** Tells the agent's own page whether a change would be refused, so that it can say so before its user tries. */
const markReadOnly = (response: HttpServerResponse.HttpServerResponse, asking: Asking, rules: AccessRules) => {
  const refusal = refusalOf({ ...asking, method: "POST", route: "*", isPage: true }, rules)
  return refusal === undefined
    ? response
    : HttpServerResponse.setHeader(response, readOnlyHeader, encodeURIComponent(refusal.detail))
}

const withOffer = (response: HttpServerResponse.HttpServerResponse, { file, repair }: LocalSecret, to: Destination) =>
  Effect.as(repair, HttpServerResponse.setHeader(response, localHeader, encodeOffer({ file, ...to })))

const encodeOffer = Schema.encodeSync(LocalOffer)

/** The tokens as the file has them now. */
const followTokens = Effect.fnUntraced(function* (file: string) {
  let tokens: ApiTokens = new Map()
  yield* followFiles("api.tokens_file", { tokens: file }, ({ tokens: text = "" }) =>
    Effect.fromResult(parseTokens(text)).pipe(
      Effect.map((parsed) => void (tokens = parsed)),
      Effect.mapError((detail) => `${file} ${detail}`)
    )
  )
  return () => tokens
})

const refusedRequests = Metric.counter("http_refused_requests_total", {
  description:
    "Requests to the API that were denied, by reason: unauthorized (no token, or an unknown one) or forbidden",
  incremental: true
})

const refuse = Effect.fnUntraced(function* ({ detail, reason }: Refusal) {
  yield* Metric.update(Metric.withAttributes(refusedRequests, { reason }), 1)
  yield* Effect.logDebug("a request was refused", { reason, detail })
  if (reason === "forbidden") return yield* HttpServerRespondable.toResponse(new MutationRefused({ detail }))
  return unauthorized(detail)
})

const unauthorized = (detail: string) => {
  const problem = { type: "urn:coterie:unauthorized", status: 401, title: "Unauthorized", detail }
  return HttpServerResponse.setHeader(ProblemDetails.toResponse(problem), "www-authenticate", "Bearer")
}

/** Runs the handler and leaves the line that says who changed what, and why. */
const audited = Effect.fnUntraced(function* <E, R>(
  handler: Effect.Effect<HttpServerResponse.HttpServerResponse, E, R>,
  caller: Caller,
  { isFile, isSecret }: { readonly isFile: boolean; readonly isSecret: boolean }
) {
  const request = yield* HttpServerRequest.HttpServerRequest
  const { method, url } = request
  if (isReading(method)) return yield* handler
  // Also where the handler wants none, so that a body without end is refused at once.
  const body = isFile ? "" : yield* request.text
  const { reason, via, who } = caller
  return yield* handler.pipe(
    Effect.provideService(Caller, caller),
    Effect.onExit((exit) =>
      Effect.logInfo("a change was requested", {
        event: "audit",
        who,
        ...(via === undefined ? {} : { via }),
        ...(reason === undefined ? {} : { reason }),
        change: `${method} ${url}`,
        ...(isSecret ? {} : wantedIn(body)),
        // Absent when the caller left, or the handler died.
        ...(Exit.isSuccess(exit) ? { status: exit.value.status } : {})
      })
    )
  )
})

const decodeWanted = Schema.decodeOption(Schema.fromJsonString(Schema.Record(Schema.String, Schema.Json)))

/** What the body asks for, such as the next leader. */
const wantedIn = (body: string) =>
  Option.match(decodeWanted(body), { onNone: () => ({}), onSome: (wanted) => ({ wanted }) })
