/**
 * `PromiseStore` in a SQLite database (WAL, synchronous = FULL), which several elections and several processes may
 * share.
 */
import type { DatabaseSync } from "node:sqlite"

import { checkOptions } from "@coterie/membership/internal/options"
import { Effect, Layer, Schema } from "effect"

import { PromisedEpoch, PromiseStore, PromiseStoreFailed, StoredSettings } from "./PromiseStore.ts"

const decodeRow = Schema.decodeUnknownSync(Schema.UndefinedOr(Schema.Struct({ promised: PromisedEpoch })))

const decodeVoted = Schema.decodeUnknownSync(
  Schema.UndefinedOr(Schema.Struct({ voted: Schema.fromJsonString(StoredSettings) }))
)

/** How long a call waits for another writer. The call blocks the process, so it is far below any lease. */
const busyMillisMax = 200

/** Keeps the epoch that this node has promised in a row of a SQLite table. */
export const SqlitePromiseStore = {
  /**
   * Keeps the promise of `node` in the database file at `path`, in the tables `lease_promise` and `lease_settings`.
   * Fails with `PromiseStoreFailed` when the file cannot be opened; a call fails if another writer locks the database
   * for more than 200 ms.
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
  const { select, selectVoted, upsert, upsertVoted } = yield* attempt("load", () => prepare(connection))
  const { use } = yield* Effect.acquireRelease(
    attempt("load", () => guardFile(connection)),
    ({ close }) => Effect.sync(close)
  )
  return PromiseStore.of({
    survivesRestarts: true,
    load: attempt("load", () => decodeRow(use(() => select.get(node)))?.promised ?? 0),
    loadVoted: attempt("load", () => decodeVoted(use(() => selectVoted.get(node)))?.voted),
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
  return {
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
