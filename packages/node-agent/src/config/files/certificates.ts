/** Reads and compares PEM texts. Each failure is a clause that names the file. */
import { createPrivateKey, X509Certificate } from "node:crypto"

import { Array as Arr, Effect } from "effect"

import type { FileSet } from "./FilesInUse.ts"
import { plainLines } from "./readArmoured.ts"

export type Certificates = Arr.NonEmptyReadonlyArray<X509Certificate>

const parse = <A>(problem: string, run: () => A): Effect.Effect<A, string> =>
  Effect.try({ try: run, catch: () => problem })

/** All certificates of a file. OpenSSL would silently skip one that is cut off. */
export const certificatesIn = Effect.fnUntraced(function* (
  path: string,
  text: string
): Effect.fn.Return<Certificates, string> {
  const blocks = text.split(/^(?=-----BEGIN )/m).filter((block) => /^-----BEGIN [\w ]*CERTIFICATE-/.test(block))
  const all = yield* parse(`${path} holds a damaged or incomplete certificate`, () =>
    blocks.map((block) => new X509Certificate(block))
  )
  return Arr.isArrayNonEmpty(all) ? all : yield* Effect.fail(`${path} holds no certificate`)
})

export const privateKeyIn = (path: string, text: string) =>
  parse(`${path} holds no unencrypted private key`, () => createPrivateKey(plainLines(text)))

/**
 * Node itself accepts an empty text, or a key of another algorithm than the certificate's, and then fails every
 * handshake.
 */
export const checkTlsFiles = Effect.fnUntraced(function* (paths: FileSet, { ca = "", cert = "", key = "" }: FileSet) {
  if (paths.ca !== undefined) yield* certificatesIn(paths.ca, plainLines(ca))
  if (paths.cert === undefined || paths.key === undefined) return
  const [leaf] = yield* certificatesIn(paths.cert, plainLines(cert))
  if (!leaf.checkPrivateKey(yield* privateKeyIn(paths.key, key)))
    return yield* Effect.fail(
      `${paths.cert} and ${paths.key} cannot be used together: the key does not match the certificate`
    )
})

/** A certificate and its issuers, as far as they are known. Of a CA that was renewed, the latest certificate counts. */
export const chainOf = (
  [leaf, ...sent]: Certificates,
  trusted: ReadonlyArray<X509Certificate>
): ReadonlyArray<X509Certificate> => {
  const known = [...trusted, ...sent].toSorted((a, b) => b.validToDate.getTime() - a.validToDate.getTime())
  const chain = new Set([leaf])
  for (const link of chain) {
    const issuer = known.find((one) => isIssuedBy(link, one))
    if (issuer !== undefined) chain.add(issuer)
  }
  return [...chain]
}

const isIssuedBy = (certificate: X509Certificate, ca: X509Certificate): boolean =>
  certificate.issuer === ca.subject && certificate.verify(ca.publicKey)

/** Whether one of the CAs vouches for the certificate, whatever the date. */
export const isTrusted = (presented: Certificates, trusted: Certificates): boolean =>
  chainOf(presented, []).some((link) => trusted.some((ca) => ca.raw.equals(link.raw) || isIssuedBy(link, ca)))
