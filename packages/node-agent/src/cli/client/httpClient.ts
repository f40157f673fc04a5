/** How commands reach an agent: over TLS when its address says so, with a token where one is given. */
import { Agent } from "node:http"
import { userInfo } from "node:os"

import * as NodeHttpClient from "@effect/platform-node/NodeHttpClient"
import { Context, Effect, Layer, Option, Redacted } from "effect"
import { HttpClient, HttpClientRequest } from "effect/http"

import { reasonHeader, userHeader } from "../../api/guard/callerHeaders.ts"
import { readArmoured } from "../../config/files/readArmoured.ts"
import { readSecret } from "../../config/files/readSecret.ts"
import { usageError } from "../exit.ts"
import { CaFile, Endpoint, Reason, Timeout, TokenFile } from "../options.ts"
import { environment } from "../process/environment.ts"
import { failOver } from "./failOver.ts"
import { withLocalToken } from "./withLocalToken.ts"

const unusable = (file: string) => (detail: string) => usageError(`${file} ${detail}`)

/** Connections that close after each answer. They leave TLS unloaded, which saves a tenth of a command's time. */
const plainConnections = NodeHttpClient.layerNodeHttpNoAgent.pipe(
  Layer.provide(
    Layer.sync(NodeHttpClient.HttpAgent, () => ({
      http: new Agent(),
      get https() {
        return process.getBuiltinModule("node:https").globalAgent
      }
    }))
  )
)

/** In a test cluster, the client that reaches the node in memory. */
export const GivenClient = Context.Reference<HttpClient.HttpClient | undefined>(
  "@coterie/node-agent/cli/client/GivenClient",
  {
    defaultValue: () => undefined
  }
)

/** Trusts the CA that `--ca-file` or `COTERIE_CA_FILE` names. */
const connections = Layer.unwrap(
  Effect.gen(function* () {
    const file = Option.orElse(yield* CaFile, () =>
      Option.filter(Option.fromUndefinedOr(environment["COTERIE_CA_FILE"]), (name) => name !== "")
    )
    const ca = Option.isNone(file) ? undefined : yield* Effect.mapError(readArmoured(file.value), unusable(file.value))
    return (yield* Endpoint).every((endpoint) => endpoint.startsWith("http:"))
      ? plainConnections
      : NodeHttpClient.layerNodeHttpOptions({ ca })
  })
)

/** The token that a file or `COTERIE_TOKEN` holds. */
const readToken = Effect.gen(function* () {
  const file = yield* TokenFile
  const text = Option.isNone(file)
    ? (environment["COTERIE_TOKEN"] ?? "")
    : yield* Effect.mapError(readSecret(file.value), unusable(file.value))
  return text.trim() === "" ? undefined : Redacted.make(text.trim())
})

/** The user of this process; in a container it may have a number only. */
const systemUser = (): string | undefined => {
  try {
    return userInfo().username
  } catch {
    return undefined
  }
}

/** Who runs the command, and why: agents leave both in the audit line of a change. */
const sayWho = (reason: Option.Option<string>): Record<string, string> => {
  const user = environment["SUDO_USER"] ?? systemUser()
  return {
    ...(user === undefined ? {} : { [userHeader]: encodeURIComponent(user) }),
    ...(Option.isNone(reason) ? {} : { [reasonHeader]: encodeURIComponent(reason.value) })
  }
}

/** A client whose requests go to the agent that the flags name. */
export const httpClient = Layer.effect(
  HttpClient.HttpClient,
  Effect.gen(function* () {
    const token = yield* readToken
    const plain = (yield* GivenClient) ?? (yield* HttpClient.HttpClient)
    const client = token === undefined ? yield* withLocalToken(plain) : plain
    const [first = "", ...others] = yield* Endpoint
    const toAgent =
      others.length === 0
        ? HttpClient.mapRequest(client, HttpClientRequest.prependUrl(first))
        : failOver(client, [first, ...others], yield* Timeout)
    const headers = sayWho(yield* Reason)
    return HttpClient.mapRequest(toAgent, (request) =>
      request.pipe(
        HttpClientRequest.setHeaders(headers),
        token === undefined ? (same) => same : HttpClientRequest.bearerToken(token)
      )
    )
  })
).pipe(Layer.provide(connections))
