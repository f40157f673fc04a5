/** How commands ask a running agent, and what they say when that fails. */
import { Context, Duration, Effect, Option, Schema } from "effect"
import { HttpClientError } from "effect/http"
import { HttpApi, HttpApiClient, type HttpApiGroup, HttpApiMiddleware } from "effect/http-api"

import { CliFailure, exitCode } from "../exit.ts"
import { Endpoint, Timeout } from "../options.ts"
import { note } from "../print/output.ts"
import { printable } from "../print/table.ts"
import { codeOf, explainNoResponse } from "./explainNoResponse.ts"

/** A client of one group of routes: to load and prepare all of them would take longer than the answer. */
const clientOf = <Group extends HttpApiGroup.Constraint>(routes: Group) =>
  HttpApiClient.make(HttpApi.make("coterie").add(routes).middleware(HttpApiMiddleware.ProblemDetails))

/** A command calls these routes of an agent through this client. */
export type Agent<Group extends HttpApiGroup.Constraint> = Effect.Success<ReturnType<typeof clientOf<Group>>>

const NothingAnswers = Context.Reference<(endpoint: string) => string>(
  "@coterie/node-agent/cli/client/NothingAnswers",
  { defaultValue: () => noAgent }
)

const noAgent = (endpoint: string): string =>
  `no agent answers at ${endpoint}; is it running? Set another address with --endpoint or COTERIE_ENDPOINT`

/** Replaces what a command says when nothing answers at the endpoint. */
export const ifNothingAnswers = (describe: (endpoint: string) => string) =>
  Effect.provideService(NothingAnswers, describe)

/** When no agent answers, also says how to do the same without agents. */
const orWithoutAgents = (advice: string) =>
  ifNothingAnswers((endpoint) => `${noAgent(endpoint)}\nwithout agents, ${advice}`)

/** For a command that shows what `check` shows too. */
export const orCheck = orWithoutAgents("run coterie check with the address of a member of the engine")

/** For a command that takes `--engine`. */
export const orEngine = orWithoutAgents(
  "add --engine with the address of a member, or --no-agent to use ETCDCTL_ENDPOINTS or NATS_URL"
)

/**
 * Asks the agent at the endpoint and words what went wrong. Waits for `needs` at least, for answers that take their
 * time.
 */
export const ask = Effect.fnUntraced(function* <
  Group extends HttpApiGroup.Constraint,
  A,
  E extends { readonly _tag: string; readonly message: string }
>(routes: Group, question: (agent: Agent<Group>) => Effect.Effect<A, E>, needs: Duration.Duration = Duration.zero) {
  const endpoints = yield* Endpoint
  const endpoint = endpoints.join(" or ")
  const timeout = Duration.max(yield* Timeout, needs)
  const agent = yield* clientOf(routes)
  const nothingAnswers = (yield* NothingAnswers)(endpoint)
  return yield* question(agent).pipe(
    Effect.catchIf(
      // `question` may already have turned its error into a message for the user.
      (error): error is E => !(error instanceof CliFailure),
      (error) =>
        Effect.flatMap(problemOf(error), (problem) => Effect.fail(problem ?? explain(error, endpoints, nothingAnswers)))
    ),
    Effect.timeoutOrElse({
      duration: timeout,
      orElse: () => Effect.fail(unreachable(`no answer from ${endpoint} within ${Duration.format(timeout)}`))
    })
  )
})

/**
 * Asks only to learn whether the agent knows a name, and prints its message if it does not. Returns whether it printed
 * one, and never fails.
 */
export const noteIfUnknown = <
  Group extends HttpApiGroup.Constraint,
  A,
  E extends { readonly _tag: string; readonly message: string }
>(
  routes: Group,
  question: (agent: Agent<Group>) => Effect.Effect<A, E>
) =>
  ask(routes, (agent) =>
    Effect.matchEffect(question(agent), {
      onSuccess: () => Effect.succeed(false),
      onFailure: ({ _tag, message }) =>
        _tag === "NotThere" ? Effect.as(note(`coterie: ${printable(message)}`), true) : Effect.succeed(false)
    })
  ).pipe(Effect.orElseSucceed(() => false))

const decodeProblem = Schema.decodeUnknownOption(Schema.Struct({ detail: Schema.String }))

/** What any route may answer, such as that this caller may not ask: no endpoint declares it. */
const problemOf = (error: object) => {
  const response = error instanceof HttpClientError.HttpClientError ? error.response : undefined
  return response === undefined || response.status < 400
    ? Effect.undefined
    : response.json.pipe(
        Effect.orElseSucceed(() => undefined),
        Effect.map((body) =>
          Option.match(decodeProblem(body), {
            onNone: () => undefined,
            onSome: ({ detail }) =>
              new CliFailure({
                // A server error does not say whether the request took effect.
                code: response.status < 500 ? exitCode.refused : exitCodeOf({ status: response.status }),
                detail
              })
          })
        )
      )
}

const unreachable = (detail: string) => new CliFailure({ code: exitCode.unreachable, detail })

/** The exit code for a problem that the API declares, by its HTTP status. */
const exitCodeOf = (problem: { readonly _tag?: string; readonly status?: unknown }): number => {
  const status = Number(problem.status ?? 500)
  // A part that is switched off, or an unknown name, has always ended with 1.
  if (problem._tag === "NotThere" || status === 500) return exitCode.internal
  if (status === 400) return exitCode.usage
  return status < 500 ? exitCode.refused : exitCode.unreachable
}

const explain = (
  error: { readonly _tag: string; readonly message: string },
  endpoints: ReadonlyArray<string>,
  nothingAnswers: string
): CliFailure => {
  const url = error instanceof HttpClientError.HttpClientError ? error.request.url : ""
  const endpoint = endpoints.find((one) => url.startsWith(one.replace(/\/?$/, "/"))) ?? endpoints.join(" or ")
  if (error instanceof HttpClientError.HttpClientError && error.reason._tag === "TransportError")
    return unreachable(explainNoResponse(endpoint, error.request.method, codeOf(error.reason.cause)) ?? nothingAnswers)
  // The listener answers so until its routes are mounted.
  if (error instanceof HttpClientError.HttpClientError && error.response?.status === 503)
    return unreachable(`the agent at ${endpoint} is starting or stopping; try again in a moment`)
  if (error._tag === "HttpClientError" || error._tag === "SchemaError")
    return unreachable(
      `${endpoint} did not answer with this version's API; is it a Coterie agent? The port ops of a program with shards supports only the commands shards, shard, entities and entity`
    )
  return new CliFailure({ code: exitCodeOf(error), detail: error.message })
}
