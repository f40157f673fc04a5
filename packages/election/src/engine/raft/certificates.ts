/** Reads for how long the certificates of an engine's nodes, and our own, are valid. */
import { X509Certificate } from "node:crypto"
import { isIP } from "node:net"
import { connect, type DetailedPeerCertificate } from "node:tls"

import { Clock, type Duration, Effect, Redacted, Result } from "effect"

import { silenceOf } from "../core/silenceOf.ts"
import type { EngineTls } from "../optionFields.ts"
import {
  certificateFindings,
  type Checked,
  failedHandshake,
  peerCertificateFindings,
  type PeerChain,
  type Validity
} from "./core/certificateFindings.ts"
import { listed } from "./core/raftReading.ts"

const chainLengthMax = 10

/** Checks the members that have answered. Their connections may be old and show no certificate, so this takes a handshake of its own. */
export const checkCertificates = Effect.fnUntraced(function* (
  { engine, tls }: { readonly engine: string; readonly tls: EngineTls | undefined },
  members: ReadonlyArray<{ readonly name: string; readonly origin: string }>,
  timeout: Duration.Duration
): Effect.fn.Return<Checked> {
  const now = yield* Clock.currentTimeMillis
  const check = ({ name, origin }: (typeof members)[number]) =>
    Effect.match(Effect.timeout(handshake(origin, tls), timeout), {
      onSuccess: (chain): Checked => ({
        findings: certificateFindings(chain, { engine, member: name }, now),
        unchecked: []
      }),
      onFailure: (error) => failedHandshake(engine, name, silenceOf(error))
    })
  const secure = members.filter(({ origin }) => origin.startsWith("https:"))
  const checked = yield* Effect.forEach(secure, check, { concurrency: "unbounded" })
  return {
    findings: [
      ...certificateFindings(ownChain(tls), { engine }, now),
      ...checked.flatMap(({ findings }) => findings)
    ],
    unchecked: checked.flatMap(({ unchecked }) => unchecked)
  }
})

/** The chain at a peer port, or none. Its CA is often not the clients', so it is read without being verified. Nothing is sent. */
export const readPeerChain = (
  origin: string,
  tls: EngineTls | undefined,
  timeout: Duration.Duration
): Effect.Effect<ReadonlyArray<Validity>> =>
  handshake(origin, { ...tls, rejectUnauthorized: false }).pipe(
    Effect.timeout(timeout),
    Effect.orElseSucceed(() => [])
  )

/** Checks the peer ports that have TLS. */
export const checkPeerCertificates = Effect.fnUntraced(function* (
  { engine, tls }: { readonly engine: string; readonly tls: EngineTls | undefined },
  members: ReadonlyArray<Omit<PeerChain, "chain"> & { readonly peerOrigin?: string | undefined }>,
  timeout: Duration.Duration
): Effect.fn.Return<Checked> {
  const now = yield* Clock.currentTimeMillis
  const secure = yield* Effect.forEach(
    members.filter(({ peerOrigin }) => peerOrigin?.startsWith("https:") === true),
    (member) =>
      Effect.map(readPeerChain(member.peerOrigin ?? "", tls, timeout), (chain) => ({ ...member, chain })),
    { concurrency: "unbounded" }
  )
  const unread = secure.filter(({ chain }) => chain.length === 0).map(({ name }) => name)
  return {
    findings: peerCertificateFindings(engine, secure, now),
    unchecked: [
      ...(unread.length === 0
        ? []
        : [
            {
              what: `the expiry of the peer certificate of ${listed(unread)}`,
              needs: "a TLS connection to the peer port"
            }
          ]),
      ...(secure.length === 0
        ? []
        : [
            {
              what: "whether the members accept the CA and the names in each other's peer certificates",
              needs: "their logs"
            }
          ])
    ]
  }
})

const [serverAuth, clientAuth, anyUsage] = ["1.3.6.1.5.5.7.3.1", "1.3.6.1.5.5.7.3.2", "2.5.29.37.0"]

const validityOf = (text: Buffer | string, host?: string, isOfOurCa = false): Validity => {
  const certificate = new X509Certificate(text)
  const { issuer, subject, validFromDate: from, validToDate: to } = certificate
  const fits = (name: string) =>
    (isIP(name) === 0 ? certificate.checkHost(name, { subject: "never" }) : certificate.checkIP(name)) !==
    undefined
  const usages = (certificate.keyUsage as ReadonlyArray<string> | undefined) ?? [anyUsage]
  return {
    fromMillis: from.getTime(),
    toMillis: to.getTime(),
    to: to.toISOString(),
    isForOtherHost: host !== undefined && !fits(host),
    lacksUsage: !usages.includes(anyUsage) && !(usages.includes(serverAuth) && usages.includes(clientAuth)),
    // Members that sign their own certificates verify none. A CA that was made anew often has the old one's name.
    signer: issuer === subject ? undefined : `${isOfOurCa} ${issuer}`
  }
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

const hostOf = (origin: string): string => new URL(origin).hostname.replaceAll(/^\[|\]$/g, "")

const handshake = (origin: string, tls: EngineTls | undefined) =>
  Effect.acquireUseRelease(
    Effect.try(() => {
      const [host, { port }] = [hostOf(origin), new URL(origin)]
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
