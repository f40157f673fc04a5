/** Finds the certificates in a tenant's CA file that would open other groups, or stop a replica. */
import type { X509Certificate } from "node:crypto"

import { Effect, Option } from "effect"

import { certificatesIn, chainOf } from "../config/files/certificates.ts"
import { plainLines } from "../config/files/readArmoured.ts"
import { hasLargePolicy, negativeSerial, whyGoRefuses } from "./core/goCertificate.ts"

type Cas = ReadonlyArray<X509Certificate>

/** Empty if the text holds no certificate, or a damaged one. */
export const casIn = (pem: string): Effect.Effect<Cas> =>
  Effect.orElseSucceed(certificatesIn("", plainLines(pem)), () => [])

export const titleOfCa = ({ subject = "" }: Partial<X509Certificate>): string =>
  `the CA "${subject.replaceAll("\n", ", ").slice(0, 100)}"`

/** OpenSSL reads a certificate whose key is damaged, and fails only when the key is used. */
const hasKey = (ca: X509Certificate): boolean => Option.isSome(Option.liftThrowable(() => ca.publicKey)())

const whyUnreadable = (ca: X509Certificate): string | undefined =>
  hasKey(ca) ? whyGoRefuses(ca.raw) : "its public key is damaged, or of an unknown type"

/** Whether a port that trusts `trusted` admits the CA's clients, if they send the CAs of `file` as their chain. */
export const leadsTo = (ca: X509Certificate, file: Cas, trusted: Cas): boolean => {
  const roots = trusted.filter(hasKey)
  return (
    hasKey(ca) &&
    chainOf([ca, ...file.filter(hasKey)], roots).some((link) =>
      roots.some((one) => one.subject === link.subject && one.publicKey.equals(link.publicKey))
    )
  )
}

/** Says what harm a CA of this file does. `platform` are the CAs that every group trusts. */
export const harmOf = (ca: X509Certificate, file: Cas, platform: Cas): string | undefined => {
  if (leadsTo(ca, file, platform))
    return `${titleOfCa(ca)} is the platform's CA or is signed by it, so its clients can open every group, whether or not a group names it; that lasts until you replace the platform's CA`
  const why = whyUnreadable(ca)
  return why === undefined
    ? undefined
    : `${titleOfCa(ca)} cannot be read by Go, in which the engines are written, because ${why}`
}

/** As `harmOf`, for a CA that the group does not have yet. One that it has may work on its engine, and stays trusted. */
export const harmOfNew = (ca: X509Certificate, file: Cas, platform: Cas): string | undefined =>
  harmOf(ca, file, platform) ??
  (hasLargePolicy(ca.raw)
    ? `${titleOfCa(ca)} has a policy whose OID has too large a number, which stops an etcd that was built with Go before 1.22`
    : undefined)

/** The file without the certificates that would make etcd exit. A stored group may still have such certificates. */
export const readableCas = (pem: string): Effect.Effect<string> =>
  Effect.map(casIn(pem), (all) => all.filter((ca) => [undefined, negativeSerial].includes(whyUnreadable(ca))).join(""))

/**
 * The variables with which an engine reads all of `readableCas`. A CA with a negative serial number has worked on an
 * older engine, so leaving it out would lock its tenant out. But a newer etcd exits on it, unless `GODEBUG` allows it.
 */
export const variablesForCas = (pem: string, inherited: string | undefined) =>
  Effect.map(casIn(pem), (all) =>
    all.some((ca) => whyUnreadable(ca) === negativeSerial)
      ? { GODEBUG: [inherited ?? [], "x509negativeserial=1"].flat().join(",") }
      : {}
  )
