/** Signs certificates. Only this file knows the library. */
// oxlint-disable-next-line import/no-unassigned-import -- the library needs this polyfill
import "reflect-metadata"
import { createPublicKey, generateKeyPairSync, type KeyObject, randomBytes, type X509Certificate } from "node:crypto"
import { isIP } from "node:net"

import * as x509 from "@peculiar/x509"

/** A CA that can sign. */
export interface Ca {
  readonly certificate: X509Certificate
  readonly key: KeyObject
}

/** Whom a certificate is for. One without hosts is valid only for clients. */
export interface Holder {
  readonly subject: x509.Name
  readonly names: ReadonlyArray<x509.JsonGeneralName>
}

export interface Period {
  readonly notBefore: Date
  readonly notAfter: Date
}

export const newKey = (): KeyObject => generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey

/** A subject must not be empty, so a holder without a common name is named as an organization. */
export const holderNamed = (name: string, field: "CN" | "O" = "CN"): Holder => ({
  subject: new x509.Name([{ [field]: [name] }]),
  names: []
})

export const holderOf = ({ raw }: X509Certificate): Holder => {
  const parsed = new x509.X509Certificate(raw)
  return {
    subject: parsed.subjectName,
    names: parsed.getExtension(x509.SubjectAlternativeNameExtension)?.names.toJSON() ?? []
  }
}

export const hostsOf = ({ names }: Holder): ReadonlyArray<string> =>
  names.filter(({ type }) => type === "dns" || type === "ip").map(({ value }) => value)

export const withHosts = (holder: Holder, hosts: ReadonlyArray<string>): Holder => {
  const added = [...new Set(hosts)]
    .filter((host) => !hostsOf(holder).includes(host))
    .map((value) => ({ type: isIP(value) === 0 ? "dns" : "ip", value }) as const)
  return { ...holder, names: [...holder.names, ...added] }
}

const signerOf = (key: KeyObject) => {
  const { crv = "", kty } = key.export({ format: "jwk" })
  const name = kty === "RSA" ? "RSASSA-PKCS1-v1_5" : kty === "EC" ? "ECDSA" : crv
  const signingAlgorithm = { name, namedCurve: crv, hash: "SHA-256" }
  return { signingAlgorithm, signingKey: key.toCryptoKey(signingAlgorithm, false, ["sign"]) }
}

const publicPart = (key: KeyObject) =>
  new x509.PublicKey((key.type === "public" ? key : createPublicKey(key)).export({ type: "spki", format: "der" }))

/** How the name of a platform's CA begins. */
export const platformCaName = "Coterie platform CA"

/** Each CA has a name of its own, so that two in one file can be told apart. */
export const signCa = async (key: KeyObject, period: Period, isForPlatform = false): Promise<string> => {
  const name = `CN=${isForPlatform ? platformCaName : "Coterie CA"} ${randomBytes(4).toString("hex")}`
  const publicKey = publicPart(key)
  const certificate = await x509.X509CertificateGenerator.create({
    ...period,
    ...signerOf(key),
    subject: name,
    issuer: name,
    publicKey,
    extensions: [
      new x509.BasicConstraintsExtension(true, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(publicKey)
    ]
  })
  return `${certificate.toString("pem")}\n`
}

/** An intermediate CA follows the certificate, for clients that know only the root. */
export const sign = async (ca: Ca, holder: Holder, key: KeyObject, period: Period): Promise<string> => {
  const issuer = new x509.X509Certificate(ca.certificate.raw)
  const publicKey = publicPart(key)
  const issuerId = issuer.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId
  const { clientAuth, serverAuth } = x509.ExtendedKeyUsage
  const { digitalSignature, keyEncipherment } = x509.KeyUsageFlags
  const certificate = await x509.X509CertificateGenerator.create({
    ...period,
    ...signerOf(ca.key),
    subject: holder.subject,
    issuer: issuer.subjectName,
    publicKey,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(
        // oxlint-disable-next-line typescript/no-unsafe-enum-assignment -- these are bit flags
        key.asymmetricKeyType === "rsa" ? digitalSignature | keyEncipherment : digitalSignature,
        true
      ),
      new x509.ExtendedKeyUsageExtension(hostsOf(holder).length === 0 ? [clientAuth] : [serverAuth, clientAuth]),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
      ...(issuerId === undefined ? [] : [new x509.AuthorityKeyIdentifierExtension(issuerId)]),
      ...(holder.names.length === 0
        ? []
        : [new x509.SubjectAlternativeNameExtension([...holder.names], holder.subject.toString() === "")])
    ]
  })
  return `${certificate.toString("pem")}\n${issuer.subject === issuer.issuer ? "" : ca.certificate.toString()}`
}
