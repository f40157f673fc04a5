/**
 * The ledger for shards with state. A copy holds the length of its shard's list, so an answer shows exactly which
 * writes it has seen.
 */
import { setTimeout as sleep } from "node:timers/promises"

import type { StateOptions } from "@coterie/rebalancer/runShards"
import type { Pool } from "pg"

import type { Draw } from "../harness/randomNumbers.ts"
import { raiseFence } from "./ledger.ts"

/** The state of one shard. */
export interface LedgerCopy {
  readonly shard: number
  length: number
  isClosed: boolean
}

/** A copy as a read found it, with the read's id. */
export type CopyAnswer = Readonly<LedgerCopy> & { readonly id: string }

const readLength = "SELECT length FROM fences WHERE shard = $1"

const appendEntry = `
  WITH fence AS (UPDATE fences SET length = length + 1 WHERE shard = $1 AND token = $2 RETURNING shard, length)
  INSERT INTO entries SELECT shard, length, $3 FROM fence RETURNING position`

/** The option `state`. A read's question is its id. */
export const ledgerState = (pool: Pool, draw: Draw): StateOptions<LedgerCopy, string, CopyAnswer> => {
  const lengthOf = async (shard: number): Promise<number> => {
    const { rows } = await pool.query<{ length: number }>({
      name: "length",
      text: readLength,
      values: [shard]
    })
    return rows[0]?.length ?? 0
  }
  return {
    open: async (shard, { signal }) => {
      const length = await lengthOf(shard)
      await sleep(draw.below(200), undefined, { signal })
      return { shard, length, isClosed: false }
    },
    catchUp: async (copy, shard) => {
      const length = await lengthOf(shard)
      // Writes commit during a slow catch-up. A read that joins it, or takes its end for its start, misses them.
      if (draw.below(8) === 0) await sleep(draw.below(150))
      copy.length = length
      return length
    },
    fence: (shard, token) => pool.query(raiseFence, [shard, token]),
    read: (copy, { question }) => ({ ...copy, id: question }),
    close: (copy) => (copy.isClosed = true)
  }
}

/** Stores a call's id and gives its position; undefined when the database has seen a higher token. */
export const appendToLedger = async (
  pool: Pool,
  write: { readonly shard: number; readonly token: number; readonly id: string }
): Promise<number | undefined> => {
  const values = [write.shard, write.token, write.id]
  const { rows } = await pool.query<{ position: number }>({ name: "appendEntry", text: appendEntry, values })
  return rows[0]?.position
}
