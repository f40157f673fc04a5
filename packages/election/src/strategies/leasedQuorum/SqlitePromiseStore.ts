/**
 * `PromiseStore` in a SQLite database (WAL, synchronous = FULL), which several elections and several processes may
 * share.
 */
import type { DatabaseSync } from "node:sqlite"

import { checkOptions } from "@coterie/membership/internal/options"
import { Effect, Layer, Schedule, Schema } from "effect"

import { PromisedEpoch, PromiseStore, PromiseStoreFailed, StoredSettings } from "./PromiseStore.ts"

const decodeRow = Schema.decodeUnknownSync(Schema.UndefinedOr(Schema.Struct({ promised: PromisedEpoch })))

const decodeVoted = Schema.decodeUnknownSync(
  Schema.UndefinedOr(Schema.Struct({ voted: Schema.fromJsonString(StoredSettings) }))
)

const decodeCount = Schema.decodeUnknownSync(Schema.UndefinedOr(Schema.Struct({ shards: Schema.Int })))

/** How long a call waits for another writer. The call blocks the process, so it is far below any lease. */
const busyMillisMax = 200

/** Keeps the epoch that this node has promised in a row of a SQLite table. */
export const SqlitePromiseStore = {
  /**
   * Keeps the promise of `node` in the database file at `path`, in the tables `lease_promise`, `lease_settings` and
   * `lease_shards`. Fails with `PromiseStoreFailed` when the file cannot be opened; a call fails if another writer
   * locks the database for more than 200 ms.
   */
  layer: (options: { readonly path: string; readonly node: string }): Layer.Layer<PromiseStore, PromiseStoreFailed> =>
    Layer.effect(PromiseStore, Effect.flatMap(checkOptions("SqlitePromiseStore", Options, options), make))
}

const Options = Schema.Struct({ path: Schema.NonEmptyString, node: Schema.String })

const make = Effect.fnUntraced(function* ({ node, path }: typeof Options.Type) {
  const attempt = <A>(operation: "load" | "save", run: () => A) =>
    Effect.try({ try: run, catch: (cause) => new PromiseStoreFailed({ operation, location: path, cause }) })
  // Only those who use SQLite should pay for loading it.
  const sqlite = yield* Effect.promise(() => import("node:sqlite"))
  const { guardFile, refuseOtherDriver } = yield* Effect.promise(() => import("../../stores/sqlite/otherDriver.ts"))
  yield* attempt("load", () => refuseOtherDriver(path))
  const connection = yield* attempt("load", () => new sqlite.DatabaseSync(path, { timeout: busyMillisMax }))
  yield* Effect.addFinalizer(() => Effect.sync(() => connection.isOpen && connection.close()))
  const { select, selectCount, selectVoted, upsert, upsertCount, upsertVoted } = yield* attempt("load", () =>
    prepare(connection)
  )
  const { use } = yield* Effect.acquireRelease(
    attempt("load", () => guardFile(connection)),
    ({ close }) => Effect.sync(close)
  )
  return PromiseStore.of({
    survivesRestarts: true,
    load: attempt("load", () => decodeRow(use(() => select.get(node)))?.promised ?? 0),
    loadVoted: attempt("load", () => decodeVoted(use(() => selectVoted.get(node)))?.voted),
    shardCounts: {
      read: (kind) =>
        attempt("load", () => {
          const row = decodeCount(use(() => selectCount.get(node, kind)))
          return row && { ...row, place: "the table lease_shards" }
        }),
      keep: (kind, shards) =>
        attempt("save", () => use(() => upsertCount.run(node, kind, shards))).pipe(
          Effect.retry(Schedule.spaced("1 second")),
          Effect.ignore
        )
    },
    // If only the first write happens, the node has not voted.
    save: (promised, voted) =>
      attempt("save", () =>
        use(() => {
          upsert.run(node, promised)
          if (voted !== undefined) upsertVoted.run(node, JSON.stringify(voted))
        })
      )
  })
})

const prepare = (database: DatabaseSync) => {
  database.exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL")
  database.exec("CREATE TABLE IF NOT EXISTS lease_promise(node TEXT PRIMARY KEY, promised INTEGER NOT NULL) STRICT")
  database.exec("CREATE TABLE IF NOT EXISTS lease_settings(node TEXT PRIMARY KEY, voted TEXT NOT NULL) STRICT")
  database.exec(
    "CREATE TABLE IF NOT EXISTS lease_shards(node TEXT, kind TEXT, shards INTEGER NOT NULL, PRIMARY KEY(node, kind)) STRICT"
  )
  return {
    selectCount: database.prepare("SELECT shards FROM lease_shards WHERE node = ? AND kind = ?"),
    upsertCount: database.prepare("INSERT OR REPLACE INTO lease_shards(node, kind, shards) VALUES(?, ?, ?)"),
    selectVoted: database.prepare("SELECT voted FROM lease_settings WHERE node = ?"),
    upsertVoted: database.prepare(
      "INSERT INTO lease_settings(node, voted) VALUES(?, ?) ON CONFLICT(node) DO UPDATE SET voted = excluded.voted WHERE voted != excluded.voted"
    ),
    select: database.prepare("SELECT promised FROM lease_promise WHERE node = ?"),
    upsert: database.prepare(
      "INSERT INTO lease_promise(node, promised) VALUES(?, ?) ON CONFLICT(node) DO UPDATE SET promised = max(promised, excluded.promised)"
    )
  }
}
