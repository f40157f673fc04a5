/**
 * Finds a replica that serves another certificate than its file holds.
 *
 * rqlite reloads a certificate only if the file's time has risen, and `mv`, `cp -p` and `rsync -a` keep the old time.
 * So only a handshake shows what it serves. If that differs, the host touches the file, because a restart is refused
 * while the agents distrust the replicas. If that is not allowed or does not help, the replica is outdated.
 */
import { stat, utimes } from "node:fs/promises"
import { resolve } from "node:path"
import { connect } from "node:tls"

import { monotonicMillis } from "@coterie/membership"
import { lookup } from "@coterie/membership/internal/sharedLookup"
import { Clock, Effect } from "effect"

import { certificatesIn, checkTlsFiles } from "../../config/files/certificates.ts"
import { plainLines } from "../../config/files/readArmoured.ts"
import { tryTo } from "../../hosting/replicaFailure.ts"
import { dialAddress, type HostParts, type ReplicaHome } from "./replicaHome.ts"
import type { ReplicaRecord } from "./replicaRecord.ts"
import { startFiles } from "./startFiles.ts"

/** A replica logs such a handshake, so its result is kept while the files stay the same. */
const keepMillis = 60_000

interface Pair {
  readonly cert: string
  readonly key: string
}

interface Result {
  readonly version: string
  readonly until: number
  readonly differs: boolean
}

const results = new WeakMap<ReplicaHome, Map<string, Result>>()

/** False if the files or the replica cannot be read. */
export const servesOtherCertificate = Effect.fnUntraced(function* (
  parts: HostParts,
  home: ReplicaHome,
  flags: ReadonlyArray<string>
) {
  const { listeners } = startFiles(parts.engine, home.directory, flags)
  const all = yield* Effect.forEach(listeners, ({ cert, key, reloadsByTime: port }) => {
    if (port === undefined || cert === undefined || key === undefined) return Effect.succeed(false)
    const paths = { cert: resolve(home.directory, cert), key: resolve(home.directory, key) }
    return Effect.orElseSucceed(differsAt(parts, home, port, paths), () => false)
  })
  return all.includes(true)
})

const differsAt = Effect.fnUntraced(function* (
  parts: HostParts,
  home: ReplicaHome,
  port: "url" | "peerAddress",
  paths: Pair
) {
  const known = results.get(home) ?? new Map<string, Result>()
  results.set(home, known)
  const versionNow = versionOf(home.record(), paths)
  const version = yield* versionNow
  const now = yield* monotonicMillis
  const last = known.get(port)
  if (last?.version === version && now < last.until) return last.differs
  const { read } = startFiles(parts.engine, home.directory, [])
  const texts = { cert: plainLines(yield* read(paths.cert)), key: plainLines(yield* read(paths.key)) }
  yield* checkTlsFiles(paths, texts)
  const [wanted] = yield* certificatesIn(paths.cert, texts.cert)
  const address = new URL(`tls://${home.record()[port].replace(/^\w+:\/\//, "")}`)
  const differsNow = Effect.map(
    servedAt(dialAddress(parts.keys, address.hostname), Number(address.port), texts),
    (served) => served !== wanted.fingerprint256
  )
  if (!(yield* differsNow)) {
    known.set(port, { version, until: now + keepMillis, differs: false })
    return false
  }
  // Replicas share the file, and each touch makes all of them check it again.
  if (last?.differs !== true) yield* Effect.ignore(touch(paths.cert))
  const result = { version: yield* versionNow, until: now + keepMillis, differs: yield* differsNow }
  known.set(port, result)
  return result.differs
})

/** No tool can keep a file's `ctime`. */
const versionOf = ({ process }: ReplicaRecord, { cert, key }: Pair) =>
  tryTo(`read ${cert}`, async () => {
    const files = await Promise.all([stat(cert), stat(key)])
    return JSON.stringify([process, files.map(({ ctimeMs, ino }) => [ino, ctimeMs])])
  })

const touch = Effect.fnUntraced(function* (path: string) {
  const seconds = (yield* Clock.currentTimeMillis) / 1000
  yield* tryTo(`touch ${path}`, () => utimes(path, seconds, seconds))
  yield* Effect.logInfo("touched a certificate that a replica had not loaded", { path })
})

/** The certificate's fingerprint. It is only compared, and nothing is sent, so it need not be trusted. */
const servedAt = (host: string, port: number, own: Pair) =>
  Effect.callback<string, Error>((resume) => {
    const socket = connect({ host, port, lookup, ...own, rejectUnauthorized: false }, () => {
      resume(Effect.succeed(socket.getPeerCertificate().fingerprint256))
      socket.destroySoon()
    })
    socket.on("error", (cause: Error) => resume(Effect.fail(cause)))
    return Effect.sync(() => socket.destroy())
  }).pipe(Effect.timeout("1 second"))
