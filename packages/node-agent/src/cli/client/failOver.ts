/** Sends requests to one of several agents. A probe chooses the agent, so a change is sent only once. */
import { Deferred, Duration, Effect } from "effect"
import { HttpClient, type HttpClientError, HttpClientRequest, type HttpClientResponse } from "effect/http"

import { note } from "../print/output.ts"
import { codeOf, tlsProblem } from "./explainNoResponse.ts"

/** An agent that has failed its probe. The higher its rank, the more its own error tells the user. */
interface Unfit {
  readonly endpoint: string
  readonly rank: number
}

/** A connection alone proves nothing: the kernel of a stopped process accepts it. */
const probe = (
  client: HttpClient.HttpClient,
  endpoint: string,
  duration: Duration.Duration
): Effect.Effect<string, Unfit> =>
  client.get(`${endpoint.replace(/\/$/, "")}/health/live`).pipe(
    Effect.tap(({ text }) => text),
    Effect.matchEffect({
      onSuccess: ({ status }) => (status < 500 ? Effect.succeed(endpoint) : Effect.fail(3)),
      onFailure: ({ reason }) => Effect.fail(tlsProblem(endpoint, codeOf(reason.cause)) === undefined ? 0 : 2)
    }),
    Effect.timeoutOrElse({ duration, orElse: () => Effect.fail(1) }),
    Effect.mapError((rank) => ({ endpoint, rank }))
  )

/** The first agent that responds. Each has a head start on the next one, until its probe fails. */
const choose = Effect.fnUntraced(function* (
  client: HttpClient.HttpClient,
  endpoints: ReadonlyArray<string>,
  timeout: Duration.Duration
) {
  const headStart = Math.min(1000, Duration.toMillis(timeout) / (2 * endpoints.length))
  const turns = endpoints.map(() => Deferred.makeUnsafe<void>())
  let best: Unfit = { endpoint: "", rank: -1 }
  const attempt = Effect.fnUntraced(function* (endpoint: string, index: number) {
    const turn = turns[index]
    const next = turns[index + 1]
    if (turn !== undefined) yield* Effect.timeoutOption(Deferred.await(turn), index * headStart)
    return yield* Effect.tapError(probe(client, endpoint, Duration.times(timeout, 0.4)), (unfit) => {
      if (unfit.rank > best.rank) best = unfit
      return next === undefined ? Effect.void : Deferred.succeed(next, undefined)
    })
  })
  return yield* Effect.orElseSucceed(Effect.raceAll(endpoints.map(attempt)), () => best.endpoint)
})

/** It stays with an agent for as long as that one responds. Only a read is repeated after its connection has broken. */
export const failOver = (
  client: HttpClient.HttpClient,
  endpoints: ReadonlyArray<string>,
  timeout: Duration.Duration
): HttpClient.HttpClient => {
  let [current] = endpoints
  const send = Effect.fnUntraced(function* (
    request: HttpClientRequest.HttpClientRequest,
    candidates: ReadonlyArray<string>
  ): Effect.fn.Return<HttpClientResponse.HttpClientResponse, HttpClientError.HttpClientError> {
    const ordered = candidates.toSorted((a, b) => Number(b === current) - Number(a === current))
    const chosen = yield* choose(client, ordered, timeout)
    const others = candidates.filter((endpoint) => endpoint !== chosen)
    return yield* client.execute(HttpClientRequest.prependUrl(request, chosen)).pipe(
      Effect.tap(() => {
        const former = current
        current = chosen
        return former === chosen ? Effect.void : note(`coterie: ${former} is unavailable; using ${chosen}`)
      }),
      Effect.catchIf(
        ({ reason }) => request.method === "GET" && others.length > 0 && codeOf(reason.cause) === "ECONNRESET",
        () => send(request, others)
      )
    )
  })
  return HttpClient.makeWith(
    (prepared: Effect.Effect<HttpClientRequest.HttpClientRequest, HttpClientError.HttpClientError>) =>
      Effect.flatMap(prepared, (request) => send(request, endpoints)),
    Effect.succeed
  )
}
