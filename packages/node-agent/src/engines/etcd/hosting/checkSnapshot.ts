/** Recognizes a whole snapshot of etcd: a bbolt database, followed by its SHA-256. */
import { createHash } from "node:crypto"
import { createReadStream } from "node:fs"
import { stat } from "node:fs/promises"
import { buffer } from "node:stream/consumers"
import { pipeline } from "node:stream/promises"

import { Effect } from "effect"

import { attempt } from "../../../runtime/engines/attempt.ts"

const boltMagic = Buffer.from("edda0ced", "hex")

const hashBytes = 32

const remedy = "give the whole file that etcdctl snapshot save has written"

const read = <A>(run: (signal: AbortSignal) => Promise<A>) => attempt("read the backup", run)

export const checkSnapshot = Effect.fnUntraced(function* (file: string) {
  const magic = yield* read(() => buffer(createReadStream(file, { start: 16, end: 19 })))
  if (!magic.equals(boltMagic)) return yield* Effect.fail(`the file is not a backup of etcd; ${remedy}`)
  const isWhole = yield* read(async (signal) => {
    const start = (await stat(file)).size - hashBytes
    if (start <= 0) return false
    const hash = createHash("sha256")
    await pipeline(createReadStream(file, { end: start - 1 }), hash, { signal })
    return (await buffer(hash)).equals(await buffer(createReadStream(file, { start })))
  })
  if (!isWhole) return yield* Effect.fail(`the backup is cut off or damaged, as its checksum does not match; ${remedy}`)
})
