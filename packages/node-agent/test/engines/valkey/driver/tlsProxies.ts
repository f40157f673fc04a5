/** TLS in front of servers that were built without it, as operators also run it. */
import { execFileSync } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { connect } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { createServer } from "node:tls"

import { Effect } from "effect"

const request = ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "1"]

/**
 * Takes TLS on both loopback addresses at each `from` and passes it on to `to` on ::1. Returns the authority of the
 * certificate.
 */
export const tlsProxies = (ports: ReadonlyArray<{ readonly from: number; readonly to: number }>) =>
  Effect.gen(function* () {
    const folder = mkdtempSync(join(tmpdir(), "coterie-tls-"))
    const key = join(folder, "key.pem")
    const certificate = join(folder, "certificate.pem")
    const subject = ["-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost,IP:::1"]
    execFileSync("openssl", [...request, ...subject, "-keyout", key, "-out", certificate], {
      stdio: "ignore"
    })
    const files = { key: readFileSync(key), cert: readFileSync(certificate) }
    rmSync(folder, { recursive: true })
    for (const { from, to } of ports) {
      for (const host of ["127.0.0.1", "::1"]) yield* proxy(files, { host, from, to })
    }
    return files.cert.toString()
  })

interface Route {
  readonly host: string
  readonly from: number
  readonly to: number
}

const proxy = (files: { readonly key: Buffer; readonly cert: Buffer }, { from, host, to }: Route) =>
  Effect.acquireRelease(
    Effect.promise(async () => {
      const server = createServer(files, (client) => {
        const inner = connect(to, "::1")
        client.on("error", () => inner.destroy()).on("close", () => inner.destroy())
        inner.on("error", () => client.destroy())
        client.pipe(inner)
        inner.pipe(client)
      })
      await once(server.listen(from, host), "listening")
      return server
    }),
    (server) => Effect.sync(() => void server.close())
  )
