/** Builds the copy of a restore from one of this node's backups, or from a file that its agent is receiving. */
import { createHash, randomUUID } from "node:crypto"

import { Effect, Fiber } from "effect"

import type { BootstrapCommand, RestoreCommand } from "../model/nodeCalls.ts"
import type { Backup } from "./bootstrap.ts"
import type { LocalNode } from "./localReplicas.ts"

type Build = (command: BootstrapCommand, backup: Backup) => Effect.Effect<ReadonlyArray<string>, string>

interface Upload {
  readonly backup: Backup
  building?: Fiber.Fiber<ReadonlyArray<string>, string>
}

export const makeRestoreSources = Effect.fnUntraced(function* ({ host }: LocalNode, build: Build) {
  const [scope, uploads] = [yield* Effect.scope, new Map<string, Upload>()]
  const fromUpload = Effect.fnUntraced(function* (command: BootstrapCommand, upload: Upload | undefined) {
    if (upload === undefined || upload.building !== undefined)
      return yield* Effect.fail("the upload has been interrupted; repeat the command")
    const [{ backup }, hash] = [upload, createHash("sha256")]
    async function* hashed() {
      for await (const chunk of backup.bytes) {
        hash.update(chunk)
        yield chunk
      }
    }
    upload.building = yield* Effect.forkIn(build(command, { ...backup, bytes: hashed() }), scope)
    const warnings = yield* Fiber.join(upload.building)
    return { warnings, source: `sha256:${hash.digest("hex").slice(0, 16)}` }
  })
  return {
    /** Until the scope closes, the coordinator can name the file by `key`. `built` waits for the copy, if one has begun. */
    offer: Effect.fnUntraced(function* (backup: Backup) {
      const [key, upload]: [string, Upload] = [randomUUID(), { backup }]
      uploads.set(key, upload)
      yield* Effect.addFinalizer(() => Effect.sync(() => uploads.delete(key)))
      return {
        key,
        built: Effect.suspend(() => (upload.building ? Fiber.join(upload.building) : Effect.succeed([])))
      }
    }),
    build: Effect.fnUntraced(function* ({ command, from }: RestoreCommand) {
      if (from._tag === "Upload") return yield* fromUpload(command, uploads.get(from.key))
      const bytes = host.backups?.read(from.name)
      if (bytes === undefined) return yield* Effect.fail("its host keeps no backups")
      return {
        warnings: yield* build(command, { _tag: "backup", bytes, login: from.login }),
        source: from.name
      }
    })
  }
})
