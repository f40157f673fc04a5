/** The parameters for TLS in the URLs of Redis, etcd and rqlite. */
import { readFileSync } from "node:fs"
import { createSecureContext } from "node:tls"

import { asciiLines } from "./asciiLines.ts"

export const tlsParameters = ["caFile", "certFile", "keyFile", "servername", "verify"]

/** What they say, with the files as PEM text. */
export interface TlsParameters {
  readonly ca?: string
  readonly cert?: string
  readonly key?: string
  readonly servername?: string
  readonly rejectUnauthorized: boolean
}

/** Reads the files. Throws what `wrong` makes of a problem, which completes the sentence "url ...". */
export const readTlsParameters = (
  query: ReadonlyMap<string, string>,
  wrong: (problem: string) => Error
): TlsParameters => {
  const read = (name: "ca" | "cert" | "key"): Pick<TlsParameters, "ca" | "cert" | "key"> => {
    const path = query.get(`${name}File`)
    try {
      return path === undefined ? {} : { [name]: asciiLines(readFileSync(path)) }
    } catch (cause) {
      throw wrong(`has a ${name}File that cannot be read: ${String(cause)}`)
    }
  }
  const files = { ...read("ca"), ...read("cert"), ...read("key") }
  if (files.ca?.includes("CERTIFICATE-----") === false) throw wrong("has a caFile without a certificate in PEM format")
  try {
    createSecureContext(files)
  } catch (cause) {
    throw wrong(`has a certFile and a keyFile that are not a certificate and its key: ${String(cause)}`)
  }
  const servername = query.get("servername")
  const verify = query.get("verify") ?? "true"
  if (verify !== "true" && verify !== "false") throw wrong("must have verify=true or verify=false")
  return { ...files, ...(servername === undefined ? {} : { servername }), rejectUnauthorized: verify === "true" }
}

const unverified = "verify=false to encrypt without verifying the server"

const remedies: ReadonlyArray<readonly [RegExp, string]> = [
  [
    /alert.*(certificate|unknown.ca|handshake.failure)/i,
    "add certFile=FILE and keyFile=FILE that the server accepts to the store's URL"
  ],
  [
    /self.signed|unable to (verify|get).*certificate/i,
    `add caFile=FILE with the server's CA to the store's URL, or ${unverified}`
  ],
  [
    /altnames|cert's (CN|list)/i,
    `add servername=NAME with a name in the certificate to the store's URL, or ${unverified}`
  ],
  [/certificate (has expired|is not yet valid)/i, `renew the certificate or correct the clock, or add ${unverified}`],
  [
    /wrong version number|packet length too long/i,
    "the server does not speak TLS on this port; check the scheme of the store's URL"
  ]
]

/** Adds the parameter that helps, if OpenSSL's words show a failure of TLS. */
export const withTlsRemedy = (detail: string): string => {
  const remedy = remedies.find(([failure]) => failure.test(detail))?.[1]
  return remedy === undefined ? detail : `${detail}; ${remedy}`
}
