/**
 * Reads a member's snapshot over gRPC. The JSON gateway would encode it as base64, and refuses some client
 * certificates.
 */
import { createHash } from "node:crypto"
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from "node:http2"
import { buffer } from "node:stream/consumers"

import { bytesIn, grpcRequest } from "@coterie/election/internal/etcdAdmin"
import { lookup } from "@coterie/membership/internal/sharedLookup"
import { Effect, Redacted } from "effect"

import { attempt } from "../../../system/attempt.ts"
import type { Access } from "../../askReplica.ts"
import { groupedOptions } from "../../groupedOptions.ts"

/** The default of 64 KiB would make etcd wait after every second message. */
const windowBytes = 2 * 1024 * 1024

/** A flag and a length precede each message. */
const prefixBytes = 5

const emptyRequest = new Uint8Array(prefixBytes)

const hashBytes = 32

export const streamSnapshot = Effect.fnUntraced(function* ({ engine, key }: Access, url: string) {
  const { auth, tls } = yield* Effect.mapError(groupedOptions(engine, key), ({ message }) => message)
  const options = {
    ...tls,
    key: tls?.key && Redacted.value(tls.key),
    lookup,
    settings: { initialWindowSize: windowBytes },
    signal: yield* Effect.abortSignal
  }
  const session = yield* attempt(`connect to ${url}`, async () =>
    connect(url, options)
      // Each call gets the session's error on its own stream.
      .on("error", () => {})
      .once("connect", (opened: ClientHttp2Session) => opened.destroyed || opened.setLocalWindowSize(windowBytes))
  )
  yield* Effect.addFinalizer(() => Effect.sync(() => session.destroy()))
  const token =
    auth &&
    (yield* attempt(`log in as ${key}.username`, async () => {
      const user = { name: auth.username, password: Redacted.value(auth.password) }
      const request = grpcRequest("/v3/auth/authenticate", JSON.stringify(user))
      const response = await buffer(call(session, "Auth/Authenticate", request))
      return new TextDecoder().decode(bytesIn(response, 2))
    }).pipe(
      Effect.catchIf(
        (why) => why.includes("authentication is not enabled"),
        () => Effect.undefined
      )
    ))
  return verified(call(session, "Maintenance/Snapshot", emptyRequest, token))
})

/** The last message holds the SHA-256 of the others, which hold whole pages. */
async function* verified(messages: AsyncIterable<Uint8Array>) {
  const hash = createHash("sha256")
  let isWhole = false
  for await (const message of messages) {
    const blob = bytesIn(message, 3)
    isWhole = blob.length === hashBytes && hash.copy().digest().equals(blob)
    hash.update(blob)
    yield blob
  }
  if (!isWhole) throw new Error("the snapshot does not match its checksum")
}

/** Yields the messages of the response. */
async function* call(session: ClientHttp2Session, method: string, request: Uint8Array, token?: string) {
  const stream = session.request({
    ":method": "POST",
    ":path": `/etcdserverpb.${method}`,
    "content-type": "application/grpc",
    te: "trailers",
    token
  })
  const fields: IncomingHttpHeaders = {}
  const note = (more: IncomingHttpHeaders) => Object.assign(fields, more)
  stream.on("response", note).on("trailers", note).end(request)
  let rest: Buffer = Buffer.of()
  for await (const chunk of stream as AsyncIterable<Buffer>) {
    rest = rest.length === 0 ? chunk : Buffer.concat([rest, chunk])
    while (rest.length >= prefixBytes) {
      const end = prefixBytes + rest.readUInt32BE(1)
      if (end > rest.length) break
      yield rest.subarray(prefixBytes, end)
      rest = rest.subarray(end)
    }
  }
  if (fields["grpc-status"] === "0") return
  const why = String(fields["grpc-message"] ?? "etcd closed the connection")
  throw new Error(/permission denied|name is empty/.test(why) ? `${why}; the agents' user needs the role root` : why)
}
