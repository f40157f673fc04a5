/** Finds damage that a backup has suffered since it was written. */
import { Effect } from "effect"

import { endsWithHash } from "../../../hosting/backups/backupLabel.ts"
import { tryTo } from "../../../hosting/replicaFailure.ts"
import type { BackupFile, BackupIndex } from "./backupIndex.ts"

/** Reads the whole file. An earlier release's snapshot of etcd has a checksum too, and its SQLite file has none. */
export const isSound = Effect.fnUntraced(function* (index: BackupIndex, file: BackupFile) {
  const { group, hasChecksum, isDamaged = false, name, path, sizeBytes } = file
  const matches = yield* tryTo(`check ${path}`, async (signal) =>
    // Only a snapshot of etcd has 32 bytes after its pages.
    hasChecksum === true || sizeBytes % 512 === 32 ? endsWithHash(path, signal) : true
  )
  if (isDamaged === !matches) return matches
  index.update(path, { isDamaged: !matches })
  if (!matches)
    yield* Effect.logWarning("a backup no longer matches its checksum; check its disk", {
      event: "replicas.backup_damaged",
      group,
      backup: name
    })
  // If this fails, the next agent finds the damage again.
  yield* Effect.ignore(index.save)
  return matches
})
