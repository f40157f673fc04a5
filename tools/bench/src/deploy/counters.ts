/** The data of every system: a counter per shard in PostgreSQL. A call raises it, and its value is the shard's position. */
import { setTimeout as sleep } from "node:timers/promises"

import { now } from "@coterie/tools-trials/harness/now"
import { Pool } from "pg"

import { report, type ServiceSettings } from "./protocol.ts"

/** One shard in memory. */
export interface Counter {
  value: number
}

/** Creates the table. */
export const createCounters = (shards: number): string => `
  CREATE TABLE counters(shard int PRIMARY KEY, token bigint NOT NULL DEFAULT 0, value int NOT NULL DEFAULT 0);
  INSERT INTO counters(shard) SELECT generate_series(0, ${shards - 1})`

/** Connects a process to the counters. */
export const connectCounters = ({ database, loadMillis }: Pick<ServiceSettings, "database" | "loadMillis">) => {
  const pool = new Pool({ connectionString: database, max: 5, allowExitOnIdle: true })
  // Idle connections break when the server goes down; the pool opens new ones.
  pool.on("error", () => {})
  const query = async (name: string, text: string, values: Array<number>): Promise<number> => {
    const [row] = (await pool.query<Counter>({ name, text, values })).rows
    if (row === undefined) throw new Error(`shard ${values[0]} has a newer owner`)
    return row.value
  }
  const read = (shard: number) => query("read", "SELECT value FROM counters WHERE shard = $1", [shard])
  return {
    read,
    /** Waits in place of real loading, so that it takes equally long in every system and on every machine. */
    load: async (shard: number, signal: AbortSignal): Promise<Counter> => {
      const value = await read(shard)
      if (loadMillis === 0) return { value }
      report({ _tag: "Load", at: now() })
      return sleep(loadMillis, { value }, { signal })
    },
    fence: (shard: number, token: number) =>
      pool.query("UPDATE counters SET token = $2 WHERE shard = $1 AND token < $2", [shard, token]),
    raise: (shard: number, token: number) =>
      query("raise", "UPDATE counters SET value = value + 1 WHERE shard = $1 AND token = $2 RETURNING value", [
        shard,
        token
      ]),
    close: () => pool.end()
  }
}
