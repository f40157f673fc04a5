import { execFileSync } from "node:child_process"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { Effect } from "effect"

import { locateCommand } from "./locate.ts"

/** For `skipIf` in a quick test that runs `openssl`. CI accepts no skip without a reason, so it is required there. */
export const hasOpenssl = locateCommand("openssl") !== undefined

const request = ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"]

/**
 * A key and a certificate for these IP addresses that is its own authority, as files that go with the scope and as PEM
 * text.
 */
export const selfSignedFor = (addresses: ReadonlyArray<string>, days = 1) => {
  const names = addresses.map((address) => `IP:${address}`).join(",")
  const subject = ["-days", `${days}`, "-subj", `/CN=${addresses[0]}`, "-addext", `subjectAltName=${names}`]
  return Effect.map(
    Effect.acquireRelease(
      Effect.sync(() => mkdtempSync(join(tmpdir(), "coterie-tls-"))),
      (folder) => Effect.sync(() => rmSync(folder, { recursive: true }))
    ),
    (folder) => {
      const files = { key: join(folder, "key.pem"), certificate: join(folder, "certificate.pem") }
      execFileSync("openssl", [...request, ...subject, "-keyout", files.key, "-out", files.certificate], {
        stdio: "ignore"
      })
      return {
        files,
        key: readFileSync(files.key, "utf8"),
        certificate: readFileSync(files.certificate, "utf8")
      }
    }
  )
}

/** The same for 127.0.0.1. */
export const selfSigned = selfSignedFor(["127.0.0.1"])
