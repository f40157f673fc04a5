/** Tells the platform's CA, which every group trusts, from the CA of a tenant. */
import type { X509Certificate } from "node:crypto"
import { globSync } from "node:fs"

import { Effect } from "effect"

import { environment } from "../../../cli/process/environment.ts"
import { readCertificates } from "./issue.ts"
import { platformCaName } from "./x509.ts"

/** Only `init --platform`, `join --tls` and `cert node` write these files. */
export const isPlatformDirectory = (folder: string): Effect.Effect<boolean> =>
  Effect.sync(() => globSync(["operator.token", "node.pem", "*/node.pem"], { cwd: folder }).length > 0)

/** Takes the subject of a CA, or the issuer of a certificate. */
export const namesPlatformCa = (name: string): boolean => name.startsWith(`CN=${platformCaName} `)

/** An operator's own CA, or that of an earlier release, does not say so in its name. */
export const isPlatformCa = Effect.fnUntraced(function* (folder: string, ca: X509Certificate) {
  if (namesPlatformCa(ca.subject) || (yield* isPlatformDirectory(folder))) return true
  const ofAgents = yield* Effect.orElseSucceed(readCertificates(environment["COTERIE_CA_FILE"] ?? ""), () => [])
  return ofAgents.some(({ raw }) => raw.equals(ca.raw))
})
