/** Changes the certificate of a listener that is open. */
import type { Server } from "node:tls"

import { Effect } from "effect"

import { plainLines } from "../../config/files/readArmoured.ts"
import { checkTlsFiles } from "../../runtime/credentials/certificates.ts"
import type { FileSet } from "../../runtime/credentials/FilesInUse.ts"

/** Serves new connections with these PEM texts. Fails with what is wrong, and then nothing has changed. */
export const useCertificate = Effect.fnUntraced(function* (
  server: Server,
  paths: FileSet,
  { cert = "", key = "" }: FileSet
) {
  yield* checkTlsFiles(paths, { cert, key })
  yield* Effect.try({
    try: () => server.setSecureContext({ cert: plainLines(cert), key: plainLines(key) }),
    catch: (cause) =>
      `${paths.cert} and ${paths.key} cannot be used together: ${cause instanceof Error ? cause.message : String(cause)}`
  })
})
