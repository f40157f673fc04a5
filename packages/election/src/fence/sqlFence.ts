/**
 * `fenced` over a SQL database: the write, the check of its token and the token itself are one transaction.
 *
 * Table `coterie_fence` keeps the highest token that a write came with. Where the election's lease is in the same
 * database, a leader is refused as soon as the lease has gone to another one, even before that one has written
 * anything.
 */
import { withDefault } from "@coterie/membership/internal/options"
import { Context, Effect, Schema } from "effect"

import type { SqlStatement } from "../stores/leaseSql.ts"
import type { FencedResource } from "./fenced.ts"

/** A fenced write failed in the database. Nothing was written, unless the connection broke at the very end. */
export class FenceFailed extends Schema.TaggedError<FenceFailed>()("FenceFailed", {
  resource: Schema.String,
  cause: Schema.Defect()
}) {
  override get message(): string {
    return `${this.resource}: ${this.cause instanceof Error ? this.cause.message : String(this.cause)}`
  }
}

/** Which election's tokens count; its lease has the same name where it is in the database. */
export const ElectionName = withDefault(Schema.NonEmptyString.check(Schema.isMaxLength(256)), "leader")

/** Creates the table; does nothing where it is. */
export const createFenceTable = (table: string): string =>
  `CREATE TABLE IF NOT EXISTS ${table}(name TEXT PRIMARY KEY, token BIGINT NOT NULL)`

/**
 * Creates the election's row, which its writes lock. `ON CONFLICT` alone would wait for a write that is changing the
 * row.
 */
export const createFence = (table: string, election: string): SqlStatement => ({
  sql: `INSERT INTO ${table}(name, token) SELECT ?1, 0 WHERE NOT EXISTS(SELECT 1 FROM ${table} WHERE name = ?1)
        ON CONFLICT(name) DO NOTHING`,
  parameters: [election]
})

/** What a kind of database does for a fence. */
export interface FenceDatabase<Connection> {
  /** Names the database in errors. */
  readonly resource: string
  readonly election: string
  /** The table of tokens. */
  readonly table: string
  /** The higher one of the last token and the lease's epoch; both stay as they are until the transaction ends. */
  highest(connection: Connection): Effect.Effect<number, FenceFailed>
  /** Runs the effect in a transaction on a connection of its own. Succeeds only if that transaction committed. */
  transact<A, E, R>(run: (connection: Connection) => Effect.Effect<A, E, R>): Effect.Effect<A, E | FenceFailed, R>
  run(connection: Connection, statement: SqlStatement): Effect.Effect<unknown, FenceFailed>
}

/** Why a statement or a commit is refused: outside the transaction no token is checked, and nothing can be undone. */
export const transactionEnded = (): Error =>
  new Error(
    "the transaction of the fenced write has already ended: the database rolled it back, a statement ended it, or the write is over"
  )

/** A fenced write, as the fibers that it starts see it. They may outlive it. */
interface Write<Connection> {
  readonly connection: Connection
  isOver: boolean
}

let fences = 0

/** The fence, and the connection of the write in progress. */
export const makeSqlFence = <Connection extends object>(database: FenceDatabase<Connection>) => {
  const { election, resource, table } = database
  const Current = Context.Reference<Write<Connection> | undefined>(`@coterie/election/fence/${++fences}`, {
    defaultValue: () => undefined
  })
  const connection = Effect.filterOrElse(
    Current,
    (current) => current !== undefined,
    () => Effect.die(new Error(`${resource}: statements of a fence belong inside a fenced write`))
  ).pipe(
    Effect.flatMap((write) =>
      write.isOver
        ? Effect.fail(new FenceFailed({ resource, cause: transactionEnded() }))
        : Effect.succeed(write.connection)
    )
  )
  const raise = (token: number): SqlStatement => ({
    sql: `UPDATE ${table} SET token = ?2 WHERE name = ?1`,
    parameters: [election, token]
  })
  const fence: FencedResource<FenceFailed> = {
    name: resource,
    atomically: (effect) =>
      database.transact((current) =>
        Effect.acquireUseRelease(
          Effect.sync((): Write<Connection> => ({ connection: current, isOver: false })),
          (write) => Effect.provideService(effect, Current, write),
          (write) => Effect.sync(() => (write.isOver = true))
        )
      ),
    highest: Effect.flatMap(connection, (current) => database.highest(current)),
    raise: (token) => Effect.flatMap(connection, (current) => Effect.asVoid(database.run(current, raise(token))))
  }
  return { fence, connection }
}
