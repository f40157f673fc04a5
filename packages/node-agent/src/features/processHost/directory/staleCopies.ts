/**
 * Recognizes a copy of a replica that lacks later writes. A voter that started on it would forget what it has
 * acknowledged.
 */
import { readdir, stat, writeFile } from "node:fs/promises"
import { join } from "node:path"

import { syncDirectory } from "@coterie/membership/internal/replaceFile"
import { Effect } from "effect"

import { tryTo } from "../../../hosting/replicaFailure.ts"
import { runsElsewhere } from "../processes.ts"
import { keyOf, replicaFiles, type ReplicaRecord } from "../replicaRecord.ts"
import type { LastDirectory } from "./lastDirectory.ts"

/** Returns the PIDs of the replicas that still run on their originals. The marks outlast those processes. */
export const markStaleCopies = Effect.fnUntraced(function* (
  directory: string,
  records: ReadonlyArray<ReplicaRecord>,
  last: LastDirectory
) {
  const originals = new Map(last.replicas.map((record) => [keyOf(record), record]))
  // A copy of a running replica may have caught its record half written. The remembered record stands in for it.
  const all = new Map([...originals, ...records.map((record) => [keyOf(record), record] as const)])
  const pids: Array<number> = []
  for (const record of all.values()) {
    const home = join(directory, keyOf(record))
    const { starts = 0, process: later } = originals.get(keyOf(record)) ?? {}
    const [running] = yield* Effect.filter([record.process, later], (id) => runsElsewhere(id, home))
    if (running !== undefined) pids.push(running.pid)
    const isStale =
      running !== undefined ||
      (record.starts ?? starts) < starts ||
      (yield* Effect.promise(() => isBehind(home, join(last.path, keyOf(record))).catch(() => false)))
    if (isStale)
      yield* tryTo(`mark ${home} as a stale copy`, () =>
        writeFile(join(home, replicaFiles.stale), "").then(() => syncDirectory(home))
      )
  }
  return pids
})

/** Whether the original has been written since the copy was made. Rejects if the original is gone. */
const isBehind = async (copy: string, original: string): Promise<boolean> =>
  copy !== original &&
  !(await readdir(original)).includes(replicaFiles.stale) &&
  // The original is read first, because both paths may lead to one directory that is being written.
  (await lastWriteIn(original)) > (await lastWriteIn(copy))

/** In whole seconds, because some tools copy no more of a file's time. */
const lastWriteIn = async (home: string): Promise<number> => {
  const entries = await readdir(join(home, replicaFiles.data), { recursive: true, withFileTypes: true })
  const files = await Promise.all(
    entries.filter((entry) => entry.isFile()).map(({ name, parentPath }) => stat(join(parentPath, name)))
  )
  return Math.floor(Math.max(0, ...files.map(({ mtimeMs }) => mtimeMs)) / 1000)
}
