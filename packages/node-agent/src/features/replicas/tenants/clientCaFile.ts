/** Checks a tenant's CA file. The command does so too, so that a key never leaves the operator's machine. */
import { createHash } from "node:crypto"

import { Clock, Effect } from "effect"

import { certificatesIn } from "../../../config/files/certificates.ts"
import { plainLines } from "../../../config/files/readArmoured.ts"
import { Refused } from "../../../hosting/replicaFailure.ts"

/** Enough for a rotation between two large CAs, and small enough for a URL. */
const bytesMax = 8192

/** Returns only the certificates, in one form however the file was saved. A failure's message begins with `title`. */
export const checkClientCa = Effect.fnUntraced(function* (title: string, text: string) {
  if (/-----BEGIN [\w ]*KEY/.test(text))
    return yield* new Refused({
      message: `${title} holds a key; give a file with only the CA's certificate, such as ca.pem`
    })
  const all = yield* Effect.mapError(certificatesIn(title, plainLines(text)), (message) => new Refused({ message }))
  const leaf = all.find(({ ca }) => !ca)
  if (leaf !== undefined)
    return yield* new Refused({
      message: `${title} holds a certificate that is no CA (${leaf.subject.replaceAll("\n", ", ")}); give the certificate of the CA that has signed it`
    })
  const now = yield* Clock.currentTimeMillis
  if (all.every(({ validToDate }) => validToDate.getTime() < now))
    return yield* new Refused({ message: `${title} has expired; create a new CA with coterie cert ca` })
  const pem = [...new Set(all.map(String))].join("")
  return pem.length <= bytesMax
    ? pem
    : yield* new Refused({
        message: `${title} has more than 8 KiB of certificates; keep only the CAs that the group's clients use`
      })
})

export const hashOfCa = (pem: string): string => createHash("sha256").update(pem).digest("hex").slice(0, 32)
