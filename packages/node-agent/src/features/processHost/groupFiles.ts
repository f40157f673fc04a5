/**
 * The files that a profile names with `{group}`, such as a tenant's users.
 *
 * They belong to the operator, so they outlast their group, and a later group of that name would let the former tenant
 * in. The operator writes them before the group has an id. So the host remembers what each file held when it removed a
 * replica, and no new group is created while the file is still the same.
 */
import { createHash } from "node:crypto"
import { readdir, readFile, stat } from "node:fs/promises"
import { join } from "node:path"

import { Effect, Schema, Semaphore } from "effect"

import { warnOf } from "../../hosting/replicaFailure.ts"
import { flagsFor } from "./core/flags.ts"
import { readJson, writeJson } from "./jsonFile.ts"
import { profileNameOf, type Profiles } from "./profiles.ts"
import type { ReplicaRecord } from "./replicaRecord.ts"

const Content = Schema.Struct({
  schema: Schema.Literal("group-files/v1"),
  /** Fingerprints, by path. */
  files: Schema.Record(Schema.String, Schema.String)
})

const hashedBytesMax = 2 ** 20

/** Undefined if the path holds nothing. Copying the same content there again does not change it. */
const fingerprintOf = async (path: string): Promise<string | undefined> => {
  const found = await stat(path)
  if (found.isFile() && found.size <= hashedBytesMax)
    return found.size === 0
      ? undefined
      : createHash("sha256")
          .update(await readFile(path))
          .digest("hex")
  return found.isDirectory() && (await readdir(path)).length === 0 ? undefined : String(found.mtimeMs)
}

export type GroupFiles = Effect.Success<ReturnType<typeof openGroupFiles>>

export const openGroupFiles = Effect.fnUntraced(function* (profiles: Profiles, stateDirectory: string) {
  const file = join(stateDirectory, "group-files.json")
  const stored = yield* readJson(file, Content).pipe(
    Effect.tapError(warnOf("the files of former groups are unknown")),
    Effect.orElseSucceed(() => undefined)
  )
  const former = new Map(Object.entries(stored?.files ?? {}))
  const lock = yield* Semaphore.make(1)
  /** Each with its fingerprint. A path with `{id}` is never found. */
  const filesOf = async (group: string, profile: string) => {
    const { confinePaths = [], flags = [] } = profiles.current().get(profile) ?? {}
    const words = [...flags, ...confinePaths].filter((word) => word.includes("{group}"))
    const paths = flagsFor(words, { group, id: "{id}" }).map((word) => word.replace(/^-[^=]*=/, ""))
    const found = await Promise.all(
      [...new Set(paths)]
        .filter((path) => path.startsWith("/"))
        .map((path) =>
          fingerprintOf(path).then(
            (print) => (print === undefined ? [] : [{ path, print }]),
            () => []
          )
        )
    )
    return found.flat()
  }
  return {
    describe: async (group: string, profile: string) => {
      const files = await filesOf(group, profile)
      return {
        namedFiles: files.map(({ path }) => path),
        formerFiles: files.flatMap(({ path, print }) => (former.get(path) === print ? path : []))
      }
    },
    /** Call it before the replica is removed. A full disk must not stop that, and the group's other nodes remember too. */
    remember: Effect.fnUntraced(function* (record: ReplicaRecord | undefined) {
      if (record === undefined || !record.hasHeldData || record.isFounding) return
      const files = yield* Effect.promise(() => filesOf(record.group, profileNameOf(record)))
      if (files.length === 0) return
      for (const { path, print } of files) former.set(path, print)
      yield* Effect.suspend(() =>
        writeJson(file, { ...stored, schema: "group-files/v1", files: Object.fromEntries(former) })
      ).pipe(lock.withPermits(1), Effect.catch(warnOf("the files of a former group are not recorded")))
    })
  }
})
