/** How commands ask a running agent, and what they say when that fails. */
import { Duration, Effect, Option, Schema } from "effect"
import { HttpClientError } from "effect/http"
import { HttpApiClient } from "effect/http-api"

import { AgentApi } from "../api/AgentApi.ts"
import { CliFailure, exitCode } from "./exit.ts"
import { Endpoint, Timeout } from "./options.ts"

type Agent = HttpApiClient.ForApi<typeof AgentApi>

/** Asks the agent at the endpoint and words what went wrong. Waits for `needs` at least, for answers that take their time. */
export const ask = Effect.fnUntraced(function* <
  A,
  E extends { readonly _tag: string; readonly message: string }
>(question: (agent: Agent) => Effect.Effect<A, E>, needs: Duration.Duration = Duration.zero) {
  const endpoint = yield* Endpoint
  const timeout = Duration.max(yield* Timeout, needs)
  const agent = yield* HttpApiClient.make(AgentApi)
  return yield* question(agent).pipe(
    Effect.catchIf(
      // The question may have worded it itself.
      (error): error is E => !(error instanceof CliFailure),
      (error) =>
        Effect.flatMap(problemOf(error), (problem) => Effect.fail(problem ?? explain(error, endpoint)))
    ),
    Effect.timeoutOrElse({
      duration: timeout,
      orElse: () => Effect.fail(unreachable(`no answer from ${endpoint} within ${Duration.format(timeout)}`))
    })
  )
})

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
                code: response.status === 503 ? exitCode.unreachable : exitCode.refused,
                detail
              })
          })
        )
      )
}

const unreachable = (detail: string) => new CliFailure({ code: exitCode.unreachable, detail })

/** How a command ends after a problem that the API declares. */
const codes: Readonly<Record<string, number>> = {
  AssumptionUnreadable: exitCode.usage,
  BalanceRefused: exitCode.refused,
  CoordinatorUnavailable: exitCode.unreachable,
  EngineUnavailable: exitCode.unreachable,
  KeyChangeRefused: exitCode.refused,
  LeaderUnavailable: exitCode.unreachable,
  MemberNotDead: exitCode.refused,
  MutationRefused: exitCode.refused,
  NoSuchShards: exitCode.refused,
  TargetUnfit: exitCode.refused,
  TooManyReaders: exitCode.unreachable,
  TransferConflict: exitCode.refused
}

const explain = (
  error: { readonly _tag: string; readonly message: string },
  endpoint: string
): CliFailure => {
  if (error instanceof HttpClientError.HttpClientError && error.reason._tag === "TransportError")
    return unreachable(explainSilence(endpoint, codeOf(error.reason.cause)))
  if (error._tag === "HttpClientError" || error._tag === "SchemaError")
    return unreachable(
      `${endpoint} answered something that is not this version's API; is it a Coterie agent? A program with runShards answers only shards and shard`
    )
  return new CliFailure({ code: codes[error._tag] ?? exitCode.internal, detail: error.message })
}

const explainSilence = (endpoint: string, code: string): string => {
  if (/CERT|SIGNATURE/.test(code))
    return `the certificate of ${endpoint} is not trusted (${code}); --ca-file and COTERIE_CA_FILE name its authority`
  return code === "ECONNRESET" && endpoint.startsWith("http:")
    ? `${endpoint} closed the connection; if its api.tls is set, the address begins with https://`
    : `no agent answers at ${endpoint}; is it running? --endpoint and COTERIE_ENDPOINT name another`
}

/** The innermost code: clients wrap what the system said. */
const codeOf = (cause: unknown): string => {
  if (!(cause instanceof Error)) return ""
  return codeOf(cause.cause) || ("code" in cause ? String(cause.code) : "")
}
