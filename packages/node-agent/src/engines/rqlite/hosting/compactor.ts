/**
 * Keeps rqlite's Raft log and WAL within a budget of bytes.
 *
 * rqlite bounds its log only by a number of entries: it keeps 10,240 after a snapshot, whatever their size. So a client
 * that keeps replacing one row of 1 MB takes 10 GB. And it checks its WAL only every few seconds. A requested snapshot
 * empties the WAL, and can keep fewer entries. A follower that needs an older entry then gets the snapshot.
 */
import { join } from "node:path"

import { Effect, Schema } from "effect"

import { fileUse } from "../../../system/fileUse.ts"
import { type Access, askReplica } from "../../askReplica.ts"
import type { Compact, Room } from "../../EngineHosting.ts"

/** Twice the WAL at which rqlite takes a snapshot by itself. */
const budgetBytesMin = 8 * 2 ** 20

/** Each replica leaves most of the free space to its neighbours. */
const budgetOf = ({ freeBytes, maxBytes = Infinity }: Room): number =>
  Math.max(budgetBytesMin, Math.min(maxBytes, freeBytes / 8))

const decodeLog = Schema.decodeEffect(
  Schema.fromJsonString(
    Schema.Struct({
      store: Schema.Struct({
        raft: Schema.Struct({
          last_log_index: Schema.Union([Schema.Int, Schema.FiniteFromString]),
          bolt: Schema.Struct({ FreeAlloc: Schema.Int })
        })
      })
    })
  )
)

/** For one process. */
export const compactor = (access: () => Access, url: string, dataDirectory: string): Compact => {
  const logFile = fileUse(join(dataDirectory, "raft.db"))
  const walFile = fileUse(join(dataDirectory, "db.sqlite-wal"))
  /** The log's file never shrinks, so only rqlite knows how much of it is in use. Undefined while it is starting. */
  const readLog = Effect.gen(function* () {
    const response = yield* askReplica(access(), `${url}/status`)
    const status = yield* Effect.orElseSucceed(decodeLog(response?.body ?? ""), () => undefined)
    if (status === undefined) return undefined
    const { bolt, last_log_index: index } = status.store.raft
    return { index, bytes: (yield* logFile).bytes - bolt.FreeAlloc }
  })
  let seen = { changedAt: 0, bytes: 0 }
  let lastIndex = Infinity
  /** What the last snapshot has left of the log. */
  let leftBytes = 0
  return Effect.fnUntraced(function* (room) {
    const budget = budgetOf(room)
    const file = yield* logFile
    const wal = yield* walFile
    // A long statement fills the WAL after its entry has reached the log.
    const changedAt = Math.max(file.changedAt, wal.changedAt)
    if (changedAt === seen.changedAt) return false
    const log = file.bytes < budget / 2 ? undefined : yield* readLog
    const bytes = (log?.bytes ?? file.bytes) + wal.size
    const isGrowing = bytes - seen.bytes > budget / 32
    const isLogLong = log !== undefined && log.bytes - leftBytes >= budget
    if (isLogLong || wal.size >= budget) {
      // A follower that keeps up lacks only the latest entries. 0 keeps the usual number.
      const kept = isLogLong ? Math.max(1, Math.floor((log.index - lastIndex) / 2)) : 0
      if ((yield* snapshot(access(), url, kept)) && isLogLong) leftBytes = (yield* readLog)?.bytes ?? 0
    }
    seen = { changedAt, bytes }
    lastIndex = log?.index ?? Infinity
    return isGrowing || isLogLong || wal.size >= budget
  })
}

/** Returns whether rqlite has taken one. */
const snapshot = Effect.fnUntraced(function* (access: Access, url: string, kept: number) {
  const response = yield* askReplica(access, `${url}/snapshot?trailing_logs=${kept}`, {})
  if (response === undefined || response.status < 300) return response?.status === 200
  return yield* Effect.fail(
    response.status === 401
      ? `rqlite refuses a snapshot; give ${access.key}.username the permission snapshot`
      : `rqlite takes no snapshot: ${response.body.slice(0, 200).trim()}`
  )
})
