/** A replica's writes to PostgreSQL, through the manual's recipes. */
import { runInThisContext } from "node:vm"

import { leaseLock } from "@coterie/election/store/postgres"
import { Pool, type PoolClient } from "pg"

import type { Database } from "./core/protocol.ts"

type Write = (client: PoolClient) => Promise<unknown>

type Transact<Name> = (name: Name, token: number, write: Write) => Promise<unknown>

const compile = <Name>(recipe: string, name: string, pool: Pool): Transact<Name> => {
  const define = runInThisContext(`(pool, leaseLock, console) => { ${recipe}\nreturn ${name} }`) as (
    ...given: ReadonlyArray<unknown>
  ) => Transact<Name>
  return define(pool, leaseLock, { error: () => {} })
}

/** `beforeCommit` runs last in each transaction. Undefined without a database. */
export const openWrites = (database: Database | undefined, beforeCommit: () => Promise<void>) => {
  if (database === undefined) return undefined
  const { fence, guard, poolSize, update, url: connectionString } = database
  const guardPool = new Pool({ connectionString, max: poolSize })
  const guarded = compile<string>(guard, "guarded", guardPool)
  const fenced = compile<number>(fence, "fenced", new Pool({ connectionString, max: 4 }))
  const insert = (id: string) => (client: PoolClient) =>
    client.query("INSERT INTO writes VALUES($1)", [id]).then(beforeCommit)
  const numbered = update
    .replace(":body", "'text'")
    .replace(":id", "1")
    .replaceAll(":token", () => "$1")
  return {
    guarded: (name: string, token: number) => guarded(name, token, insert(name)),
    fenced: (shard: number, token: number, id: string) => fenced(shard, token, insert(id)),
    report: async (token: number) => {
      if ((await guardPool.query(numbered, [token])).rowCount !== 1) throw new Error("another process leads")
    }
  }
}
