/** Requests of the built-in host to one of its own replicas, with the agent's credentials. */
import { createReadStream } from "node:fs"
import { type IncomingMessage, request as requestHttp } from "node:http"
import { request as requestHttps } from "node:https"
import { pipeline } from "node:stream"
import { text } from "node:stream/consumers"

import { lookup } from "@coterie/membership/internal/sharedLookup"
import { Effect, Redacted } from "effect"

import { codeOf, messageOf } from "../system/attempt.ts"
import { groupedOptions } from "./groupedOptions.ts"

/** The engine's section, and its path in the configuration. */
export interface Access {
  readonly engine: Parameters<typeof groupedOptions>[0]
  readonly key: string
}

const describeFailure = ({ key }: Access, url: string, cause: unknown): string =>
  `the request to ${url} failed: ${messageOf(cause)}; check ${key}.tls and the profile`

/**
 * Undefined if nothing listens there yet. With a `body`, which is the path of a file or a value for JSON, the request
 * is a POST.
 */
export const askReplica = Effect.fnUntraced(function* (access: Access, url: string, body?: string | object) {
  const response = yield* openResponse(access, url, body)
  if (response === undefined) return undefined
  return yield* Effect.tryPromise({
    try: async () => ({ status: response.statusCode ?? 0, body: await text(response) }),
    catch: (cause) => describeFailure(access, url, cause)
  })
}, Effect.scoped)

/** As `askReplica`, for a response that may be large. The connection closes with the scope. */
export const openResponse = Effect.fnUntraced(function* ({ engine, key }: Access, url: string, body?: string | object) {
  const { auth, tls } = yield* Effect.mapError(groupedOptions(engine, key), ({ message }) => message)
  const options = {
    ...tls,
    key: tls?.key && Redacted.value(tls.key),
    auth: auth && `${auth.username}:${Redacted.value(auth.password)}`,
    method: body === undefined ? "GET" : "POST",
    agent: false,
    lookup
  }
  const signal = yield* Effect.abortSignal
  return yield* Effect.callback<IncomingMessage | undefined, string>((resume) => {
    const fail = (cause: Error) =>
      resume(
        codeOf(cause) === "ECONNREFUSED" ? Effect.undefined : Effect.fail(describeFailure({ engine, key }, url, cause))
      )
    const request = (url.startsWith("https:") ? requestHttps : requestHttp)(url, { ...options, signal })
    request.on("error", fail).on("response", (response) => resume(Effect.succeed(response)))
    if (typeof body === "string") pipeline(createReadStream(body), request, () => {})
    else request.end(JSON.stringify(body))
  })
})

/** Opening takes longer the more data a replica has. */
const openingMinutes = 30

/** A listener may drop a few connections while it starts. */
const failuresMax = 20

/**
 * Polls a replica that is starting, until a response passes the test. It gives up early on a wrong certificate or wrong
 * credentials.
 */
export const awaitResponse = (
  access: Access,
  url: string,
  isAwaited: (body: string) => boolean
): Effect.Effect<void, string> =>
  Effect.gen(function* () {
    const ask = askReplica(access, url).pipe(
      Effect.timeoutOrElse({ duration: "5 seconds", orElse: () => Effect.undefined }),
      // rqlite responds with 500 until it has elected itself.
      Effect.filterOrFail(
        (response) => response === undefined || response.status === 200 || response.status >= 500,
        (response) => `${url} responded with ${response?.status}; check the credentials in ${access.key}`
      ),
      Effect.tapError(() => Effect.sleep("100 millis")),
      Effect.retry({ times: failuresMax })
    )
    let lastError = ""
    const poll = Effect.gen(function* () {
      for (;;) {
        const { body = "", status } = (yield* ask) ?? {}
        if (status === 200 && isAwaited(body)) return
        if (status !== undefined) lastError = status === 200 ? "" : `; it responded with ${status}: ${excerpt(body)}`
        yield* Effect.sleep("100 millis")
      }
    })
    yield* Effect.timeoutOrElse(poll, {
      duration: `${openingMinutes} minutes`,
      orElse: () => Effect.fail(`${url} was not ready within ${openingMinutes} minutes${lastError}`)
    })
  })

const excerpt = (body: string): string => body.slice(0, 200).replaceAll(/\s+/g, " ").trim()
