/** Reads for how long the certificates of an engine's nodes, and our own, are valid. */
import { X509Certificate } from "node:crypto"
import { isIP } from "node:net"
import { connect, type DetailedPeerCertificate } from "node:tls"

import { Clock, type Duration, Effect, Option, Redacted } from "effect"

import type { EngineReading } from "../../EngineReading.ts"
import type { EngineTls } from "../optionFields.ts"
import { certificateFindings, expiryLevel, type Validity } from "./core/certificateFindings.ts"

/** A chain that is far from expiry is read again after this time. */
const keptMillis = 600_000
const chainLengthMax = 10

/** Makes the check of one cluster. The HTTP client does not show certificates, so this takes a handshake of its own. */
export const makeCertificateCheck = (engine: string, tls: EngineTls | undefined) => {
  const kept = new Map<string, { readonly chain: ReadonlyArray<Validity>; readonly atMillis: number }>()
  const own = ownChain(tls)

  const chainAt = Effect.fnUntraced(function* (origin: string, nowMillis: number) {
    const known = kept.get(origin)
    if (known?.chain.every((validity) => expiryLevel(validity, nowMillis) === undefined) === true)
      return known.chain
    const chain = yield* handshake(origin, tls)
    if (chain.length > 0) kept.set(origin, { chain, atMillis: nowMillis })
    return chain
  })

  return Effect.fnUntraced(function* (
    members: ReadonlyArray<{ readonly name: string; readonly origin: string }>,
    timeout: Duration.Duration
  ): Effect.fn.Return<Pick<EngineReading, "findings" | "unchecked">> {
    const now = yield* Clock.currentTimeMillis
    for (const [origin, { atMillis }] of kept) if (now - atMillis > keptMillis) kept.delete(origin)
    const read = yield* Effect.forEach(
      members.filter(({ origin }) => origin.startsWith("https:")),
      ({ name, origin }) =>
        Effect.map(Effect.timeoutOption(chainAt(origin, now), timeout), (chain) => ({
          member: name,
          chain: Option.getOrElse(chain, () => [])
        })),
      { concurrency: "unbounded" }
    )
    return {
      findings: [
        ...certificateFindings(own, { engine }, now),
        ...read.flatMap(({ chain, member }) => certificateFindings(chain, { engine, member }, now))
      ],
      unchecked: read
        .filter(({ chain }) => chain.length === 0)
        .map(({ member }) => ({
          what: `when the certificate of ${member} expires`,
          needs: "a direct TLS connection to it"
        }))
    }
  })
}

const validityOf = (certificate: Buffer | string): Validity => {
  const { validFromDate: from, validToDate: to } = new X509Certificate(certificate)
  return { fromMillis: from.getTime(), toMillis: to.getTime(), to: to.toISOString() }
}

const ownChain = (tls: EngineTls | undefined): ReadonlyArray<Validity> => {
  if (tls?.cert === undefined) return []
  try {
    return [validityOf(tls.cert)]
  } catch {
    // Every request fails over it, and says so.
    return []
  }
}

/** Empty if the handshake fails. */
const handshake = (origin: string, tls: EngineTls | undefined) =>
  Effect.acquireUseRelease(
    Effect.try(() => {
      const { hostname, port } = new URL(origin)
      const host = hostname.replaceAll(/^\[|\]$/g, "")
      return connect({
        host,
        port: Number(port === "" ? 443 : port),
        servername: tls?.servername ?? (isIP(host) === 0 ? host : undefined),
        ca: tls?.ca,
        cert: tls?.cert,
        key: tls?.key && Redacted.value(tls.key),
        rejectUnauthorized: tls?.rejectUnauthorized ?? true
      })
    }),
    (socket) =>
      Effect.callback<ReadonlyArray<Validity>>((resume) => {
        socket.on("error", () => resume(Effect.succeed([])))
        socket.once("secureConnect", () => resume(Effect.succeed(chainOf(socket.getPeerCertificate(true)))))
      }),
    // An orderly end keeps a warning out of the node's log.
    (socket) => Effect.sync(() => (socket.connecting ? socket.destroy() : socket.destroySoon()))
  ).pipe(Effect.orElseSucceed((): ReadonlyArray<Validity> => []))

/** A root is its own issuer. */
const chainOf = (leaf: DetailedPeerCertificate): ReadonlyArray<Validity> => {
  const chain = new Set([leaf])
  for (const { issuerCertificate } of chain as Set<Partial<DetailedPeerCertificate>>)
    if (issuerCertificate !== undefined && chain.size < chainLengthMax) chain.add(issuerCertificate)
  return [...chain].map(({ raw }) => validityOf(raw))
}
