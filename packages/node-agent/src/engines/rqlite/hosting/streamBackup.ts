/** Reads a node's own copy of the database. */
import { text } from "node:stream/consumers"

import { Effect, Schedule, Schema } from "effect"

import { isWithin } from "../../../core/releases.ts"
import { attempt } from "../../../system/attempt.ts"
import { type Access, askReplica, openResponse } from "../../askReplica.ts"
import { backupProblem, headerBytes } from "./core/backupProblem.ts"

const Status = Schema.fromJsonString(
  Schema.Struct({
    build: Schema.optional(Schema.Struct({ version: Schema.String })),
    store: Schema.Struct({
      fsm_index: Schema.Int,
      raft: Schema.Struct({ last_snapshot_index: Schema.Union([Schema.Int, Schema.FiniteFromString]) }),
      sqlite3: Schema.Struct({
        wal_size: Schema.Int,
        conn_pool_stats: Schema.optional(Schema.Struct({ ro: Schema.Struct({ in_use: Schema.Int }) }))
      })
    })
  })
)

/** An ordinary backup begins with a checkpoint, and all writes wait with it for the queries that are running. */
const wouldStall = ({ store: { sqlite3 } }: typeof Status.Type): boolean =>
  (sqlite3.conn_pool_stats?.ro.in_use ?? 0) > 0

/**
 * `fmt=delete` needs no checkpoint, but copies the database on its own disk first. A build from the sources shows only
 * its major version.
 */
const canCopy = ({ build }: typeof Status.Type): boolean => {
  const version = /\d+\.\d+/.exec(build?.version ?? "")?.[0]
  return version === undefined || isWithin(version, { from: "8.42" })
}

export const streamBackup = Effect.fnUntraced(function* (access: Access, url: string, hasRoomForCopy: boolean) {
  const status = Effect.flatMap(askReplica(access, `${url}/status`), (response) =>
    Effect.mapError(Schema.decodeEffect(Status)(response?.body ?? ""), () => `${url} does not show its status`)
  )
  const last = yield* Effect.repeat(status, {
    while: wouldStall,
    schedule: Schedule.spaced("100 millis"),
    times: 20
  })
  const before = last.store
  const needsCopy = wouldStall(last)
  if (needsCopy && !(hasRoomForCopy && canCopy(last)))
    return yield* Effect.fail(
      "queries keep running, and a backup beside them needs rqlite 8.42 and room for a copy on the replica's disk"
    )
  const response = yield* openResponse(access, `${url}/db/backup?noleader${needsCopy ? "&fmt=delete" : ""}`)
  if (response === undefined) return yield* Effect.fail("the replica has stopped")
  if (response.statusCode === 401)
    return yield* Effect.fail(`rqlite refuses the backup; give ${access.key}.username the permission backup`)
  if (response.statusCode !== 200) {
    const why = yield* attempt("read the response", () => text(response))
    return yield* Effect.fail(`rqlite refuses the backup: ${why.trim()}`)
  }
  // A snapshot moves the WAL into the file that rqlite sends. Just after a change of members, it skips that without an error.
  if (!needsCopy && before.sqlite3.wal_size > 0 && (yield* status).store.raft.last_snapshot_index < before.fsm_index)
    return yield* Effect.fail("rqlite gives no current backup while the group's members are changing")
  return verified(response)
})

/** The file has no checksum, but its header gives its size. */
async function* verified(chunks: AsyncIterable<Uint8Array>) {
  let header = Buffer.of()
  let sizeBytes = 0
  for await (const chunk of chunks) {
    if (sizeBytes < headerBytes) header = Buffer.concat([header, chunk])
    sizeBytes += chunk.length
    yield chunk
  }
  if (backupProblem(header, sizeBytes) !== undefined) throw new Error("rqlite did not send a whole database")
}
