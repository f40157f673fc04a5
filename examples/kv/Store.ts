/** The entries, and the owner of each shard. One SQLite file stands in for storage that every node can reach. */
import { DatabaseSync } from "node:sqlite"

import { Context, Effect, Layer } from "effect"

export const shards = Array.from({ length: 12 }, (_, shard) => shard)

const open = Effect.fn(function* (path: string) {
  const database = yield* Effect.acquireRelease(
    Effect.sync(() => new DatabaseSync(path, { timeout: 5000 })),
    (opened) => Effect.sync(() => opened.close())
  )
  // All shards start on node a.
  database.exec(`
    CREATE TABLE IF NOT EXISTS entries(key TEXT PRIMARY KEY, value TEXT, shard INTEGER);
    CREATE TABLE IF NOT EXISTS owners(shard INTEGER PRIMARY KEY, node TEXT DEFAULT 'a', token INTEGER DEFAULT 0);
    INSERT OR IGNORE INTO owners(shard) VALUES (${shards.join("), (")})`)
  const row = (query: string, ...values: Array<string | number>) => database.prepare(query).get(...values)

  return {
    ownerOf: (shard: number) => String(row("SELECT node FROM owners WHERE shard = ?", shard)?.["node"]),
    keysIn: (shard: number) => Number(row("SELECT count(*) n FROM entries WHERE shard = ?", shard)?.["n"]),
    read: (key: string) => row("SELECT value FROM entries WHERE key = ?", key)?.["value"]?.toString(),

    /** Returns false, and writes nothing, unless the node owns the shard. */
    write: (node: string, shard: number, key: string, value: string) => {
      const query =
        "REPLACE INTO entries SELECT ?, ?, shard FROM owners WHERE shard = ? AND node = ? RETURNING key"
      return row(query, key, value, shard, node) !== undefined
    },

    /** Refuses all later moves that have a smaller token. */
    fence: (token: number) => void row("UPDATE owners SET token = max(token, ?)", token),

    /** Returns false, and moves nothing, if the source or the token is out of date. */
    move: (shard: number, source: string, target: string, token: number) => {
      const query = "UPDATE owners SET node = ? WHERE shard = ? AND node = ? AND token = ? RETURNING shard"
      return row(query, target, shard, source, token) !== undefined
    }
  }
})

export class Store extends Context.Service<Store, Effect.Success<ReturnType<typeof open>>>()("kv/Store") {
  static readonly layer = (path: string) => Layer.effect(Store, open(path))
}
