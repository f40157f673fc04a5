/**
 * Forwards a request to the agent of the node that it concerns, by a call between peers. Only agents with keys forward:
 * otherwise anyone who reaches the peer port could control the other agents.
 */
import { type CallFailed, PeerCall } from "@coterie/membership"
import { Context, Deferred, Duration, Effect, Option, Schema } from "effect"
import {
  HttpClientRequest,
  HttpEffect,
  HttpRouter,
  HttpServerRequest,
  HttpServerResponse,
  ProblemDetails
} from "effect/http"

import { CurrentConfig } from "../config/CurrentConfig.ts"
import { arePeersProven } from "../config/peerTrust.ts"
import type { RuntimeConfig } from "../config/runtimeConfig.ts"
import { PeerNetwork } from "../peers/PeerNetwork.ts"
import { Caller } from "./Caller.ts"

const Forwarded = Schema.Struct({
  method: Schema.Literals(["GET", "POST", "PUT", "PATCH", "DELETE"]),
  url: Schema.String,
  type: Schema.String,
  body: Schema.String,
  who: Schema.String,
  reason: Schema.optionalKey(Schema.String)
})
/** The routes have no other method but HEAD, which is forwarded as GET. */
const isForwardedMethod = Schema.is(Forwarded.fields.method)

const requestCall = PeerCall.make({
  name: "api.request",
  request: Forwarded,
  reply: Schema.Struct({ status: Schema.Int, type: Schema.String, body: Schema.String }),
  replyBytesMax: 1_048_576
})

/** Time for the other agent, which may have to wait for an engine. */
const answerTimeout = Duration.seconds(30)
/** The same where others are asked too, and the caller does not wait for one that hangs. */
const readTimeout = Duration.seconds(6)

/** Why another node's agent did not answer. */
interface NotAnswered {
  readonly status: 403 | 503
  readonly detail: string
}

/** What another node's agent is asked. */
interface Question {
  readonly method: (typeof Forwarded.Type)["method"]
  readonly url: string
  readonly type: string
  readonly body: string
  readonly timeout: Duration.Duration
}

/** Puts a request to another node's agent, in the name of who asks here. */
const putTo = Effect.fnUntraced(function* (node: string, { timeout, ...question }: Question) {
  const { reason, who } = yield* Caller
  const payload = { ...question, who, ...(reason === undefined ? {} : { reason }) }
  const { calls } = yield* PeerNetwork
  return yield* Effect.mapError(requestCall.call(calls, node, payload, { timeout }), explain)
})

/**
 * Has another node's agent answer the request that is being answered here, and gives its answer. So the same path must
 * mean the same on every node. Where that is impossible the answer is a problem that says why.
 */
export const forwardTo = Effect.fnUntraced(function* (node: string, timeout: Duration.Duration = answerTimeout) {
  const config = yield* CurrentConfig
  const { via } = yield* Caller
  if (via !== undefined)
    return askAgain(
      problem({
        status: 503,
        detail: `${via} forwarded this request to ${config.node.id}, which would forward it to ${node}; try again`,
        type: movedOn
      })
    )
  if (!arePeersProven(config))
    return problem({
      status: 403,
      detail: `this request is for ${node}, and agents without keys do not accept commands from each other; run the command there, or set membership.keys_file on all nodes`
    })
  const request = yield* HttpServerRequest.HttpServerRequest
  return yield* putTo(node, {
    method: isForwardedMethod(request.method) ? request.method : "GET",
    url: request.url,
    type: request.headers["content-type"] ?? "",
    // The guard of the routes has read it already.
    body: yield* Effect.orDie(request.text),
    timeout
  }).pipe(
    Effect.map(({ body, status, type }) => {
      const headers = { "cache-control": "no-store" }
      const response = HttpServerResponse.text(body, { status, contentType: type, headers })
      return status === 503 && Option.exists(decodeType(body), (problem) => problem.type === movedOn)
        ? askAgain(response)
        : response
    }),
    Effect.catch((error) => Effect.succeed(problem(error)))
  )
})

/** What another node's agent answers to a GET of this path; fails with a sentence that says why it does not. */
export const askFor = Effect.fnUntraced(function* <A>(
  node: string,
  { schema, url }: { readonly schema: Schema.Decoder<A>; readonly url: string }
) {
  const { body, status } = yield* Effect.mapError(
    putTo(node, { method: "GET", url, type: "", body: "", timeout: readTimeout }),
    ({ detail }) => detail
  )
  return yield* status === 200
    ? Effect.mapError(
        Schema.decodeEffect(Schema.fromJsonString(schema))(body),
        () => `the agent of ${node} sent a response that this release cannot read`
      )
    : Effect.fail(`the agent of ${node} returned an error: ${readDetail(body)}`)
})

const explain = (error: CallFailed): NotAnswered =>
  error.kind === "refused"
    ? {
        status: 403,
        detail: `${error.peer} does not accept commands from other agents (${error.detail}): run the command there`
      }
    : {
        status: 503,
        detail: `the agent of ${error.peer} does not answer (${error.message}): start it, or try again`
      }

const problem = ({ detail, status, type = "urn:coterie:not-forwarded" }: NotAnswered & { readonly type?: string }) =>
  ProblemDetails.toResponse({ type, status, title: "Not forwarded", detail })

/** The type of the problem of an agent that was the right one a moment ago. Nothing was done. */
const movedOn = "urn:coterie:moved-on"

const askAgain = HttpServerResponse.setHeader("retry-after", "1")
/** Whether nothing was done, and the right node will be known in a moment. */
export const mayAskAgain = ({ headers }: HttpServerResponse.HttpServerResponse): boolean =>
  headers["retry-after"] !== undefined

const decodeType = Schema.decodeOption(Schema.fromJsonString(Schema.Struct({ type: Schema.String })))
const decodeDetail = Schema.decodeOption(Schema.fromJsonString(Schema.Struct({ detail: Schema.String })))
const readDetail = (body: string): string =>
  Option.match(decodeDetail(body), { onNone: () => body, onSome: ({ detail }) => detail })

/** Answers what other agents hand on, by the routes of this one, until the scope closes. */
export const forwardedRequests = (config: RuntimeConfig) =>
  HttpRouter.use(
    Effect.fnUntraced(function* (router) {
      const { calls } = yield* PeerNetwork
      if (!arePeersProven(config)) return
      const services = yield* Effect.context()
      // When a request comes, all routes are there.
      const routes = Effect.suspend(() => router.asHttpEffect())
      const answer = Effect.fnUntraced(function* (forwarded: typeof Forwarded.Type, via: string) {
        const { body, method, reason, type, url, who } = forwarded
        // No web `Request`: its first use loads Node's copy of undici, which stays in memory.
        const asked = HttpClientRequest.make(method)(new URL(url, "http://127.0.0.1"))
        const request = HttpServerRequest.fromClientRequest(
          method === "GET" ? asked : HttpClientRequest.bodyText(asked, body, type)
        )
        const answered = yield* Deferred.make<HttpServerResponse.HttpServerResponse>()
        yield* HttpEffect.toHandled(routes, (_, response) => Deferred.succeed(answered, response)).pipe(
          Effect.provideService(HttpServerRequest.HttpServerRequest, request),
          Effect.provideContext(Context.add(services, Caller, { who, reason, via })),
          // A change that has begun goes on when the other agent stops waiting.
          Effect.forkDetach
        )
        const response = HttpServerResponse.toClientResponse(yield* Deferred.await(answered))
        return {
          status: response.status,
          type: response.headers["content-type"] ?? "",
          body: yield* Effect.orDie(response.text)
        }
      })
      yield* requestCall.serve(calls, answer)
    })
  )
