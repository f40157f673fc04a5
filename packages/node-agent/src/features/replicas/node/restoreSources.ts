/** Builds the copy of a restore from one of this node's backups, or from a file that its agent is receiving. */
import { createHash, randomUUID } from "node:crypto"

import { Effect, Fiber } from "effect"

import { hashing } from "../../../hosting/backups/hashing.ts"
import { Failed, Refused, type ReplicaFailure } from "../../../hosting/replicaFailure.ts"
import type { BootstrapCommand, RestoreCommand } from "../model/nodeCalls.ts"
import type { Backup } from "./bootstrap.ts"
import type { LocalNode } from "./localReplicas.ts"

type Build = (command: BootstrapCommand, backup: Backup) => Effect.Effect<ReadonlyArray<string>, ReplicaFailure>

interface Upload {
  readonly backup: Backup
  building?: Fiber.Fiber<{ readonly warnings: ReadonlyArray<string>; readonly source: string }, ReplicaFailure>
}

export const makeRestoreSources = Effect.fnUntraced(function* ({ host }: LocalNode, build: Build) {
  const scope = yield* Effect.scope
  const uploads = new Map<string, Upload>()
  /** `source` has a line for each way to recognize the backup: its name, its hash, and the hash of its unpacked content. */
  const buildAndIdentify = Effect.fnUntraced(function* (command: BootstrapCommand, backup: Backup, name?: string) {
    const hash = createHash("sha256")
    const lines = name === undefined ? [] : [name]
    const addHash = (sha256: string) => void lines.push(`sha256:${sha256.slice(0, 16)}`)
    const warnings = yield* build(command, {
      ...backup,
      bytes: hashing(backup.bytes, hash),
      onUnpacked: addHash
    })
    addHash(hash.digest("hex"))
    return { warnings, source: lines.join("\n") }
  })
  const fromUpload = Effect.fnUntraced(function* (command: BootstrapCommand, upload: Upload | undefined) {
    if (upload === undefined || upload.building !== undefined)
      return yield* new Failed({ message: "the upload has been interrupted; repeat the command" })
    upload.building = yield* Effect.forkIn(buildAndIdentify(command, upload.backup), scope)
    return yield* Fiber.join(upload.building)
  })
  return {
    /** Until the scope closes, the coordinator can name the file by `key`. `built` waits for the copy, if one has begun. */
    offer: Effect.fnUntraced(function* (backup: Backup) {
      const key: string = randomUUID()
      const upload: Upload = { backup }
      uploads.set(key, upload)
      yield* Effect.addFinalizer(() => Effect.sync(() => uploads.delete(key)))
      return {
        key,
        built: Effect.suspend(() =>
          upload.building ? Effect.map(Fiber.join(upload.building), ({ warnings }) => warnings) : Effect.succeed([])
        )
      }
    }),
    build: Effect.fnUntraced(function* ({ command, from }: RestoreCommand) {
      if (from._tag === "Upload") return yield* fromUpload(command, uploads.get(from.key))
      const bytes = host.backups?.read(from.name)
      if (bytes === undefined) return yield* new Refused({ message: "its host keeps no backups" })
      return yield* buildAndIdentify(command, { _tag: "backup", bytes, login: from.login }, from.name)
    }),
    describe: Effect.fnUntraced(function* (name: string) {
      const sentences = host.backups && (yield* host.backups.describe(name))
      return sentences ?? (yield* new Refused({ message: "its host does not describe backups" }))
    })
  }
})
