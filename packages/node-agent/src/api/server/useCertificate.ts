/** Changes the certificate of a listener that is open. */
import { createPrivateKey, X509Certificate } from "node:crypto"
import type { Server } from "node:tls"

import { Effect } from "effect"

/** A certificate and its key: their paths, or their texts. */
interface Pair {
  readonly cert: string
  readonly key: string
}

/**
 * Serves new connections with these PEM texts. Fails with what is wrong, and then nothing has changed. Node itself accepts an empty text, or a key of
 * another algorithm than the certificate's, and then fails every handshake.
 */
export const useCertificate = Effect.fnUntraced(function* (server: Server, paths: Pair, texts: Pair) {
  const certificate = yield* attempt(
    `${paths.cert} holds no certificate`,
    () => new X509Certificate(texts.cert)
  )
  const key = yield* attempt(`${paths.key} holds no unencrypted private key`, () =>
    createPrivateKey(texts.key)
  )
  const together = `${paths.cert} and ${paths.key} cannot be used together`
  if (!certificate.checkPrivateKey(key))
    return yield* Effect.fail(`${together}: the key does not match the certificate`)
  yield* attempt(together, () => server.setSecureContext(texts))
})

const attempt = <A>(problem: string, run: () => A): Effect.Effect<A, string> =>
  Effect.try({
    try: run,
    catch: (cause) => `${problem}: ${cause instanceof Error ? cause.message : String(cause)}`
  })
