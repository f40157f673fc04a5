/** Tells the platform's CA, which every group trusts, from the CA of a tenant. */
import type { X509Certificate } from "node:crypto"
import { globSync } from "node:fs"
import { basename, join } from "node:path"

import { Effect } from "effect"

import { environment } from "../../../cli/process/environment.ts"
import { readCertificates } from "./issue.ts"
import { platformCaName } from "./x509.ts"

/** A client may be called `node` too, but its certificate names no host. */
export const isOfMachine = (path: string, certificate: X509Certificate): boolean =>
  basename(path) === "node.pem" && certificate.subjectAltName !== undefined

/** Only `init --platform`, `join --tls` and `cert node` write these files. */
export const isPlatformDirectory = Effect.fnUntraced(function* (folder: string) {
  for (const path of globSync(["operator.token", "node.pem", "*/node.pem"], { cwd: folder })) {
    const found = yield* Effect.orElseSucceed(readCertificates(join(folder, path)), () => undefined)
    if (found === undefined || isOfMachine(path, found[0])) return true
  }
  return false
})

/** Takes the subject of a CA, or the issuer of a certificate. */
export const namesPlatformCa = (name: string): boolean => name.startsWith(`CN=${platformCaName} `)

/** An operator's own CA, or that of an earlier release, does not say so in its name. */
export const isPlatformCa = Effect.fnUntraced(function* (folder: string, ca: X509Certificate) {
  if (namesPlatformCa(ca.subject) || (yield* isPlatformDirectory(folder))) return true
  const ofAgents = yield* Effect.orElseSucceed(readCertificates(environment["COTERIE_CA_FILE"] ?? ""), () => [])
  return ofAgents.some(({ raw }) => raw.equals(ca.raw))
})
