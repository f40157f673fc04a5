/** The parameters for TLS in the URLs of Redis, etcd and rqlite. */
import { readFileSync } from "node:fs"
import { createSecureContext } from "node:tls"

import { asciiLines } from "./asciiLines.ts"

export const tlsParameters = ["caFile", "certFile", "keyFile", "servername"]

/** What they say, with the files as PEM text. */
export interface TlsParameters {
  readonly ca?: string
  readonly cert?: string
  readonly key?: string
  readonly servername?: string
}

/** Reads the files. Throws what `wrong` makes of a problem, which completes the sentence "url ...". */
export const readTlsParameters = (
  query: ReadonlyMap<string, string>,
  wrong: (problem: string) => Error
): TlsParameters => {
  const read = (name: "ca" | "cert" | "key"): TlsParameters => {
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
  return servername === undefined ? files : { ...files, servername }
}
