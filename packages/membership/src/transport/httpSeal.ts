/**
 * Encrypts HTTP heartbeats with the cluster's keys. Each exchange is a SWIM stream with one request and one response.
 *
 * Such a stream cannot be replayed to the process that received it. To prevent a replay after a restart too, a request
 * names the process that it is for. A sender that names none, or the previous one, is told to retry.
 */
import { Effect, type Redacted } from "effect"

import { type KeyInvalid, type Keyring, type KeyringFull, makeKeyring, withoutKeys } from "../keyring/Keyring.ts"
import type { NodeId } from "../Membership.ts"
import { refuseUnknown } from "../platform/options.ts"
import { drawInstance, makeFrameTrust } from "../swim/seal/frameTrust.ts"
import { answerStream, openStream } from "../swim/seal/streamSeal.ts"
import type { HttpAnswer } from "./HttpAnswer.ts"
import { askAgain, countUnsealed, makeAsk, type SealedQuestion } from "./sealedQuestions.ts"
import { isSealed, openText, sealText } from "./sealedText.ts"

/** These options give the keys for heartbeats over HTTP. The seal's `keyring` changes them later. */
export interface HttpSealOptions {
  /** The name of the cluster. */
  readonly cluster: string
  /** This node's id. */
  readonly self: NodeId
  /**
   * Keys, each a `Redacted` of 32 random bytes in base64. The node encrypts with the first key, and decrypts with any
   * of them.
   */
  readonly keys: readonly [Redacted.Redacted, ...ReadonlyArray<Redacted.Redacted>]
  /**
   * Also talks to nodes without keys, while you are handing the keys out. Until you unset it, the node trusts anyone
   * who reaches the port. Default false.
   */
  readonly acceptPlaintext?: boolean | undefined
}

/** Encrypts and decrypts the heartbeats of one node. */
export interface HttpSeal {
  /** The keys, to change them while the node runs. */
  readonly keyring: Keyring
  /** Sends an encrypted request. Fails with a readable clause if the response is not from a node with the same keys. */
  ask<E>(question: SealedQuestion<E>): Effect.Effect<HttpAnswer, E | string>
  /** Decrypts a request, and encrypts the response. Fails with a readable clause if the request cannot be authenticated. */
  answer(body: string, answer: (text: string) => Effect.Effect<HttpAnswer>): Effect.Effect<HttpAnswer, string>
}

/** Makes the `HttpSeal` of this process. */
export const makeHttpSeal = Effect.fn("HttpSeal.make")(function* (
  options: HttpSealOptions
): Effect.fn.Return<HttpSeal, KeyInvalid | KeyringFull> {
  yield* refuseUnknown("makeHttpSeal", ["cluster", "self", "keys", "acceptPlaintext"], options)
  const { acceptPlaintext = false, cluster, keys, self } = options
  const keyring = yield* makeKeyring(keys)
  const instance = drawInstance()
  const own = { id: self, generation: 1 }
  // Not the label of SWIM, so that nothing sealed for one is good for the other.
  const trust = makeFrameTrust({ label: `${cluster}/http`, keys: { mode: "aes", keyring }, instance })
  return {
    keyring: withoutKeys(keyring),
    ask: makeAsk(() => openStream(trust, own), acceptPlaintext),
    answer: Effect.fnUntraced(function* (body, answer) {
      if (acceptPlaintext && !isSealed(body)) return yield* Effect.andThen(countUnsealed, answer(body))
      const stream = answerStream(trust, own)
      const opened = yield* Effect.fromResult(openText(stream, body))
      const end = opened.indexOf("\n")
      const isForUs = opened.slice(0, end) === instance
      const given = isForUs ? yield* answer(opened.slice(end + 1)) : { status: 200, body: askAgain }
      return { status: given.status, body: sealText(stream, given.body) }
    })
  } satisfies HttpSeal
})
