/** Reads for how long the certificates of an engine's nodes, and our own, are valid. */
import { X509Certificate } from "node:crypto"
import { isIP } from "node:net"
import { connect, type DetailedPeerCertificate } from "node:tls"

import { lookup } from "@coterie/membership/internal/sharedLookup"
import { type Duration, Effect, Redacted, Result } from "effect"

import type { MemberSilence } from "../../EngineReading.ts"
import { silenceOf } from "../core/silenceOf.ts"
import { expectName } from "../expectName.ts"
import type { EngineTls } from "../optionFields.ts"
import type { Validity } from "./Validity.ts"

const chainLengthMax = 10

/**
 * The chain at each origin with TLS, or why the handshake fails. Open connections may be old and show no certificate,
 * so each gets a new one.
 */
export const readChains = (
  origins: ReadonlyArray<string>,
  tls: EngineTls | undefined,
  timeout: Duration.Duration
): Effect.Effect<ReadonlyMap<string, ReadonlyArray<Validity> | MemberSilence>> =>
  Effect.forEach(
    origins.filter((origin) => origin.startsWith("https:")),
    (origin) =>
      Effect.timeout(handshake(origin, tls), timeout).pipe(
        Effect.match({ onSuccess: (chain) => chain, onFailure: silenceOf }),
        Effect.map((outcome) => [origin, outcome] as const)
      ),
    { concurrency: "unbounded" }
  ).pipe(Effect.map((outcomes) => new Map(outcomes)))

/**
 * Reads the chain of certificates at a peer port, if it has one. Its CA is often not the clients', so it is read
 * without being verified. Nothing is sent.
 */
export const readPeerChain = (
  origin: string,
  tls: EngineTls | undefined,
  timeout: Duration.Duration
): Effect.Effect<ReadonlyArray<Validity>> =>
  handshake(origin, { ...tls, rejectUnauthorized: false }).pipe(
    Effect.timeout(timeout),
    Effect.orElseSucceed(() => [])
  )

const serverAuth = "1.3.6.1.5.5.7.3.1"
const clientAuth = "1.3.6.1.5.5.7.3.2"
const anyUsage = "2.5.29.37.0"

const validityOf = (text: Buffer | string, host?: string, isOfOurCa = false): Validity => {
  const certificate = new X509Certificate(text)
  const { issuer, subject, validFromDate: from, validToDate: to } = certificate
  const fits = (name: string) =>
    (isIP(name) === 0 ? certificate.checkHost(name, { subject: "never" }) : certificate.checkIP(name)) !== undefined
  const usages = (certificate.keyUsage as ReadonlyArray<string> | undefined) ?? [anyUsage]
  return {
    fromMillis: from.getTime(),
    toMillis: to.getTime(),
    to: to.toISOString(),
    isForOtherHost: host !== undefined && !fits(host),
    lacksUsage: !usages.includes(anyUsage) && !(usages.includes(serverAuth) && usages.includes(clientAuth)),
    // Members that sign their own certificates verify none. A CA that was recreated often has the old one's name.
    signer: issuer === subject ? undefined : `${isOfOurCa} ${issuer}`
  }
}

/** Our own client certificate, if we have one. */
export const ownChain = (tls: EngineTls | undefined): ReadonlyArray<Validity> => {
  if (tls?.cert === undefined) return []
  try {
    return [validityOf(tls.cert)]
  } catch {
    // Every request fails over it, and says so.
    return []
  }
}

const hostOf = (origin: string): string => new URL(origin).hostname.replaceAll(/^\[|\]$/g, "")

const handshake = (origin: string, tls: EngineTls | undefined) =>
  Effect.acquireUseRelease(
    Effect.try(() => {
      const host = hostOf(origin)
      const { port } = new URL(origin)
      return connect({
        host,
        lookup,
        port: Number(port === "" ? 443 : port),
        ...expectName(tls?.servername ?? host),
        ca: tls?.ca,
        cert: tls?.cert,
        key: tls?.key && Redacted.value(tls.key),
        rejectUnauthorized: tls?.rejectUnauthorized ?? true
      })
    }),
    (socket) =>
      Effect.callback<ReadonlyArray<Validity>, Error>((resume) => {
        socket.on("error", (error: Error) => resume(Effect.fail(error)))
        socket.once("secureConnect", () =>
          resume(Effect.succeed(chainOf(socket.getPeerCertificate(true), hostOf(origin), tls?.ca)))
        )
      }),
    // An orderly end keeps a warning out of the node's log.
    (socket) => Effect.sync(() => (socket.connecting ? socket.destroy() : socket.destroySoon()))
  )

/** A root is its own issuer. */
const chainOf = (leaf: DetailedPeerCertificate, host: string, ca = ""): ReadonlyArray<Validity> => {
  const chain = new Set([leaf])
  for (const { issuerCertificate } of chain as Set<Partial<DetailedPeerCertificate>>)
    if (issuerCertificate !== undefined && chain.size < chainLengthMax) chain.add(issuerCertificate)
  // A server that sends no certificate gives an empty object.
  const raws = [...chain].filter((certificate) => "raw" in certificate).map(({ raw }) => raw)
  const isOfOurCa = raws.some((raw) => isSignedBy(raw, ca))
  return raws.map((raw) => validityOf(raw, host, isOfOurCa))
}

const isSignedBy = (raw: Buffer, ca: string): boolean =>
  Result.getOrElse(
    Result.try(() => new X509Certificate(raw).verify(new X509Certificate(ca).publicKey)),
    () => false
  )
