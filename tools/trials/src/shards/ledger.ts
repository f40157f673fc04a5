/**
 * The trial's data: a numbered list of writes per shard, in PostgreSQL. An owner reads the list's length once and then
 * counts in memory, so two owners that both get past the fence overwrite each other's entries, and the checker finds an
 * acknowledged write missing.
 *
 * Each change is one statement: a stopped process never holds a lock.
 */
import type { Pool } from "pg"

/** Creates the tables. */
export const createLedger = `
  CREATE TABLE fences(shard int PRIMARY KEY, token bigint NOT NULL, length int NOT NULL);
  CREATE TABLE entries(shard int, position int, call text NOT NULL, PRIMARY KEY(shard, position))`

/** Lists the ids of the stored writes. */
export const readLedger = "SELECT call FROM entries"

/** Raises the token of shard `$1` to `$2`, and gives the length of its list unless the token was higher. */
export const raiseFence = `
  INSERT INTO fences VALUES($1, $2, 0)
  ON CONFLICT(shard) DO UPDATE SET token = $2 WHERE fences.token <= $2 RETURNING length`

const writeEntry = `
  WITH fence AS (UPDATE fences SET length = greatest(length, $3) WHERE shard = $1 AND token = $2 RETURNING shard)
  INSERT INTO entries SELECT shard, $3, $4 FROM fence ON CONFLICT(shard, position) DO UPDATE SET call = $4`

/** Stores a call's id; false when the database has seen a higher token. */
export type Append = (id: string) => Promise<boolean>

/** Fences off the shard's earlier owners. Rejects while the database is down, and when it has seen a higher token. */
export const openLedger = async (pool: Pool, shard: number, token: number): Promise<Append> => {
  const [fence] = (await pool.query<{ length: number }>(raiseFence, [shard, token])).rows
  if (fence === undefined) throw new Error(`the database has seen a token above ${token} for shard ${shard}`)
  let { length } = fence
  return async (id) => {
    const values = [shard, token, ++length, id]
    return (await pool.query({ name: "writeEntry", text: writeEntry, values })).rowCount === 1
  }
}
