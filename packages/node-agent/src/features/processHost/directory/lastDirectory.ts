/**
 * What the state directory remembers of the data directory. Without it, a disk that is not mounted would look like an
 * empty one.
 */
import { join } from "node:path"

import { Effect, Schema } from "effect"

import { readJson, writeJson } from "../jsonFile.ts"
import { ReplicaRecord } from "../replicaRecord.ts"

/** A later version may only add fields, and they must be optional. */
const LastDirectory = Schema.Struct({
  schema: Schema.Literal("data-directory/v1"),
  id: Schema.optional(Schema.String),
  path: Schema.String,
  /** They may lag behind the records in the data directory, but are never ahead. */
  replicas: Schema.Array(ReplicaRecord)
})
export type LastDirectory = Omit<typeof LastDirectory.Type, "schema">

export const openLastDirectory = Effect.fnUntraced(function* (stateFolder: string) {
  const file = join(stateFolder, "data-directory.json")
  let stored: LastDirectory | undefined = yield* readJson(
    file,
    LastDirectory,
    "make sure that the data disk is mounted, and delete that file"
  )
  return {
    atStart: stored,
    /** Writes only a change. */
    store: Effect.fnUntraced(function* (next: LastDirectory) {
      if (stored !== undefined && isSame(stored, next)) return
      const content = { ...stored, schema: "data-directory/v1", ...next }
      yield* writeJson(file, content)
      stored = content
    })
  }
})

const isSame = (one: LastDirectory, other: LastDirectory): boolean =>
  one.id === other.id &&
  one.path === other.path &&
  one.replicas.length === other.replicas.length &&
  one.replicas.every((record, index) => record === other.replicas[index])
