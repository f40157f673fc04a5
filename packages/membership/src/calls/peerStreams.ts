/**
 * `PeerCalls.streams` for any membership whose transport has a `StreamPort`.
 *
 * Both ends agree on the key of a stream by Diffie-Hellman, in an ordinary call. So a stream has the admission rules
 * and the seal of its membership, and its key never travels.
 */
import { createECDH, createHash, randomUUID } from "node:crypto"

import { Effect, Schema } from "effect"

import type { StreamPort } from "../transport/StreamPort.ts"
import { PeerCall } from "./PeerCall.ts"
import { CallFailed, type PeerCalls, type PeerStreams } from "./PeerCalls.ts"

/** For the call that agrees on the key, and again for the connection. */
const timeout = "2 seconds"

const PublicKey = Schema.String.check(Schema.isMaxLength(128))
const openCall = PeerCall.make({
  name: "streams.open",
  request: Schema.Struct({ publicKey: PublicKey }),
  reply: Schema.Struct({ publicKey: PublicKey, id: Schema.String }),
  timeout
})

/** The calls with streams, if the transport has a port for them. */
export const withStreams = (
  calls: PeerCalls["Service"],
  port: StreamPort | undefined,
  keyId: PeerStreams["keyId"] = () => undefined
): PeerCalls["Service"] =>
  port === undefined
    ? calls
    : {
        ...calls,
        streams: { port, keyId, connect: makeConnect(calls, port), accept: makeAccept(calls, port, keyId) }
      }

const makeConnect = (calls: PeerCalls["Service"], port: StreamPort): PeerStreams["connect"] =>
  Effect.fn("PeerStreams.connect")(function* (peer) {
    const failed = (kind: string, detail: string) => new CallFailed({ peer, name: openCall.name, kind, detail })
    const { agree, publicKey } = makeKeyPair()
    const reply = yield* Effect.mapError(openCall.call(calls, peer, { publicKey }), (error) =>
      error.reason === "no_answer" ? failed("no_streams", "it accepts no streams") : error
    )
    const key = yield* Effect.mapError(agree(reply.publicKey), ({ message }) => failed("unreadable", message))
    const address = yield* calls.addressOf(peer)
    if (address === undefined) return yield* failed("no_address", "no address is known")
    return yield* port.connect(address, { id: reply.id, key }).pipe(
      Effect.mapError((detail) => failed("unreachable", detail)),
      Effect.timeoutOrElse({
        duration: timeout,
        orElse: () => Effect.fail(failed("timeout", `no connection to ${address} within ${timeout}`))
      })
    )
  })

const makeAccept =
  (calls: PeerCalls["Service"], port: StreamPort, keyId: PeerStreams["keyId"]): PeerStreams["accept"] =>
  (onStream) =>
    openCall.serve(calls, (request, from) =>
      Effect.gen(function* () {
        const { agree, publicKey } = makeKeyPair()
        const id = randomUUID()
        const origin = { from, keyId: keyId() }
        port.expect({ id, key: yield* agree(request.publicKey) }, (stream) => onStream(stream, origin))
        return { id, publicKey }
      }).pipe(Effect.orDie)
    )

const makeKeyPair = () => {
  const own = createECDH("prime256v1")
  return {
    publicKey: own.generateKeys("base64"),
    agree: (other: string) => Effect.try(() => createHash("sha256").update(own.computeSecret(other, "base64")).digest())
  }
}
