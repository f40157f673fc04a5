/**
 * `PeerCalls.streams` for any membership whose transport has a `StreamPort`.
 *
 * Both ends agree on the key of a stream by Diffie-Hellman, in an ordinary call. So a stream has the admission rules and the seal of its
 * membership, and its key never travels.
 */
import { createECDH, createHash, randomUUID } from "node:crypto"

import { Effect, Schema } from "effect"

import { CallFailed, type PeerCalls, type PeerStreams } from "../PeerCalls.ts"
import type { StreamPort } from "../transport/StreamPort.ts"
import { nobodyAnswers } from "./callAnswers.ts"

const callName = "streams.open"

/** For the call that agrees on the key, and again for the connection. */
const timeout = "2 seconds"

const PublicKey = Schema.String.check(Schema.isMaxLength(128))
const decodeRequest = Schema.decodeUnknownEffect(Schema.Struct({ publicKey: PublicKey }))
const decodeReply = Schema.decodeUnknownEffect(Schema.Struct({ publicKey: PublicKey, id: Schema.String }))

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
    const failed = (kind: string, detail: string) => new CallFailed({ peer, name: callName, kind, detail })
    const { agree, publicKey } = makeKeyPair()
    const ticket = yield* calls.call(peer, { name: callName, payload: { publicKey }, timeout }).pipe(
      Effect.flatMap(decodeReply),
      Effect.flatMap((reply) => Effect.map(agree(reply.publicKey), (key) => ({ id: reply.id, key }))),
      Effect.mapError((error) => {
        if (error._tag !== "CallFailed") return failed("unreadable", error.message)
        return error.detail === nobodyAnswers(callName)
          ? failed("no_streams", "it accepts no streams")
          : error
      })
    )
    const address = yield* calls.addressOf(peer)
    if (address === undefined) return yield* failed("no_address", "no address is known")
    return yield* port.connect(address, ticket).pipe(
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
    calls.answer(callName, (from, payload) =>
      Effect.gen(function* () {
        const request = yield* decodeRequest(payload)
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
    agree: (other: string) =>
      Effect.try(() => createHash("sha256").update(own.computeSecret(other, "base64")).digest())
  }
}
