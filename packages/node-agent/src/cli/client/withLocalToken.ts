/** A command without a token gets one from an agent on its own machine, if its user may read the agent's secret. */
import { lookup } from "node:dns/promises"
import { basename } from "node:path"

import { formatHostPort, isLoopback, isWildcard } from "@coterie/membership/internal/hostPort"
import { Effect, FileSystem, Schema } from "effect"
import { HttpClient, type HttpClientError, HttpClientRequest } from "effect/http"

import { localHeader } from "../../api/guard/callerHeaders.ts"
import { LocalOffer, localTokenOf, secretFileName } from "../../api/guard/localToken.ts"
import { readSecret } from "../../config/files/readSecret.ts"

type Request = HttpClientRequest.HttpClientRequest

const askForOffer = HttpClientRequest.setHeader(localHeader, "?")

/** Fails unless the offer is about the address to which the request goes, and its file can be read. */
const signed = Effect.fnUntraced(function* (request: Request, offer: string) {
  const { address, file, port } = yield* Schema.decodeEffect(LocalOffer)(offer)
  const url = new URL(request.url)
  const found = yield* Effect.tryPromise(() => lookup(url.hostname.replace(/^\[|]$/g, ""), { all: true }))
  const isMeant = found.some((one) => one.address === address || (isWildcard(one.address) && isLoopback(address)))
  const isEncrypted = url.protocol === "https:"
  if (!isMeant || port !== Number(url.port || (isEncrypted ? 443 : 80)) || basename(file) !== secretFileName)
    return yield* Effect.fail("the offer is not for this request")
  // A name such as localhost has several addresses, and another user may listen on one. TLS would detect that.
  if (!isEncrypted) url.host = formatHostPort({ host: address, port })
  const token = localTokenOf(yield* readSecret(file), { address, port })
  return request.pipe(HttpClientRequest.setUrl(url.href), HttpClientRequest.bearerToken(token))
})

/** A refused request has changed nothing, so it is sent again. The client must get complete URLs. */
export const withLocalToken = Effect.fnUntraced(function* (client: HttpClient.HttpClient) {
  const files = yield* FileSystem.FileSystem
  const send = Effect.fnUntraced(function* (request: Request) {
    // An upload can be sent only once.
    const isUpload = request.body._tag === "Stream"
    const first = yield* client.execute(
      askForOffer(isUpload ? HttpClientRequest.get(request.url.replace(/\/v1\/.*/s, "/health/live")) : request)
    )
    const offer = first.headers[localHeader]
    if (!isUpload && (offer === undefined || first.status !== 401)) return first
    yield* Effect.ignore(first.text)
    return yield* signed(request, offer ?? "").pipe(
      Effect.provideService(FileSystem.FileSystem, files),
      Effect.orElseSucceed(() => request),
      Effect.flatMap(client.execute)
    )
  })
  return HttpClient.makeWith(
    (prepared: Effect.Effect<Request, HttpClientError.HttpClientError>) => Effect.flatMap(prepared, send),
    Effect.succeed
  )
})
