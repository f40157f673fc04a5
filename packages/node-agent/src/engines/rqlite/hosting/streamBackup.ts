/** Reads a node's own copy of the database. */
import { text } from "node:stream/consumers"

import { Effect, Schema } from "effect"

import { attempt } from "../../../runtime/engines/attempt.ts"
import { type Access, askReplica, openResponse } from "../../askReplica.ts"
import { backupProblem, headerBytes } from "./core/backupProblem.ts"

const Status = Schema.fromJsonString(
  Schema.Struct({
    store: Schema.Struct({
      fsm_index: Schema.Int,
      raft: Schema.Struct({ last_snapshot_index: Schema.Union([Schema.Int, Schema.FiniteFromString]) }),
      sqlite3: Schema.Struct({ wal_size: Schema.Int })
    })
  })
)

export const streamBackup = Effect.fnUntraced(function* (access: Access, url: string) {
  const status = Effect.flatMap(askReplica(access, `${url}/status`), (response) =>
    Effect.mapError(
      Schema.decodeEffect(Status)(response?.body ?? ""),
      () => `${url} does not show its status`
    )
  )
  const { store: before } = yield* status
  const response = yield* openResponse(access, `${url}/db/backup?noleader`)
  if (response === undefined) return yield* Effect.fail("the replica has stopped")
  if (response.statusCode === 401)
    return yield* Effect.fail(`rqlite refuses the backup; give ${access.key}.username the permission backup`)
  if (response.statusCode !== 200) {
    const why = yield* attempt("read the response", () => text(response))
    return yield* Effect.fail(`rqlite refuses the backup: ${why.trim()}`)
  }
  // A snapshot moves the WAL into the file that rqlite sends. Just after a change of members, it skips that without an error.
  if (before.sqlite3.wal_size > 0 && (yield* status).store.raft.last_snapshot_index < before.fsm_index)
    return yield* Effect.fail("rqlite gives no current backup while the group's members are changing")
  return verified(response)
})

/** The file has no checksum, but its header gives its size. */
async function* verified(chunks: AsyncIterable<Uint8Array>) {
  let [header, sizeBytes] = [Buffer.of(), 0]
  for await (const chunk of chunks) {
    if (sizeBytes < headerBytes) header = Buffer.concat([header, chunk])
    sizeBytes += chunk.length
    yield chunk
  }
  if (backupProblem(header, sizeBytes) !== undefined) throw new Error("rqlite did not send a whole database")
}
