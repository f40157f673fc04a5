/**
 * A SQLite file as a resource for `fenced`. Only the leader can write, because the database itself rejects deposed
 * leaders.
 *
 * It works with the fencing tokens of any election. A process that is paused in the middle of a write keeps the file
 * locked until it resumes or exits.
 */
import type { DatabaseSync } from "node:sqlite"

import { checkOptions, duration, timeProblem } from "@coterie/membership/internal/options"
import { Effect, Predicate, Schema, type Scope, Semaphore } from "effect"

import { createLeaseTable, leaseTable } from "../stores/leaseSql.ts"
import { attempt, openDatabase } from "../stores/sqlite/sqliteFile.ts"
import type { FencedResource } from "./fenced.ts"
import { createFence, createFenceTable, ElectionName, FenceFailed, makeSqlFence, transactionEnded } from "./sqlFence.ts"

export { FenceFailed } from "./sqlFence.ts"

/** Options of the fence in `@coterie/election/fence/sqlite`. */
export const SqliteFenceOptions = Schema.Struct({
  /**
   * The database file that the leader writes to. The fence creates the tables `coterie_fence` and `coterie_lease` in
   * it.
   */
  path: Schema.NonEmptyString,
  /**
   * The name of the election whose tokens count. Choose a new name when you move from a store to voters or to etcd,
   * because the tokens fall then. Default `leader`.
   */
  election: ElectionName,
  /** How long a write waits while the file is locked. Default 5 s. */
  timeout: duration("5 seconds")
}).check(Schema.makeFilter((options) => timeProblem(options)))

/** A SQLite file that accepts writes only from the leader. */
export interface SqliteFence extends FencedResource<FenceFailed> {
  /**
   * Runs statements in the transaction of the enclosing `fenced` write. They must not begin or end a transaction. Once
   * the transaction has ended, every statement throws.
   */
  use<A>(statements: (database: DatabaseSync) => A): Effect.Effect<A, FenceFailed>
}

const table = "coterie_fence"

const selectHighest = `SELECT max(token, coalesce((SELECT epoch FROM ${leaseTable} WHERE name = ?1), 0)) AS highest
  FROM ${table} WHERE name = ?1`

/**
 * Opens the file until the scope closes: `fenced(yield* sqliteFence({ path }))(token, write)`. An invalid option is a
 * defect (`OptionInvalid`).
 */
export const sqliteFence = Effect.fn("sqliteFence")(function* (
  options: (typeof SqliteFenceOptions)["~type.make.in"]
): Effect.fn.Return<SqliteFence, FenceFailed, Scope.Scope> {
  const { election, path, timeout } = yield* checkOptions("fence/sqlite", SqliteFenceOptions, options)
  const mutex = yield* Semaphore.make(1)
  /** Waits while the file is busy. */
  const run = <A>(statements: () => A): Effect.Effect<A, FenceFailed> =>
    attempt(statements, timeout).pipe(Effect.mapError((cause) => new FenceFailed({ resource: path, cause })))
  const { database, use } = yield* Effect.acquireRelease(
    run(() => openDatabase(path, `${createFenceTable(table)}; ${createLeaseTable(leaseTable).sql}`)),
    (open) => Effect.sync(() => open.close())
  )
  const { parameters, sql } = createFence(table, election)
  yield* run(() => database.prepare(sql).run(...parameters))
  const guarded = insideTransaction(database, database)

  const { connection, fence } = makeSqlFence<DatabaseSync>({
    resource: path,
    election,
    table,
    highest: (open) => run(() => Number(open.prepare(selectHighest).get(election)?.["highest"] ?? 0)),
    transact: (write) =>
      Effect.acquireUseRelease(
        run(() => use(() => database.exec("BEGIN IMMEDIATE"))),
        () =>
          Effect.tap(
            write(guarded),
            run(() => use(() => guarded.exec("COMMIT")))
          ),
        () => Effect.sync(() => (database.isOpen && database.isTransaction ? database.exec("ROLLBACK") : undefined))
      ).pipe(mutex.withPermits(1)),
    run: (open, { parameters, sql }) => run(() => open.prepare(sql).run(...parameters))
  })
  return {
    ...fence,
    use: (statements) =>
      Effect.flatMap(connection, (open) =>
        Effect.try({
          try: () => statements(open),
          catch: (cause) => new FenceFailed({ resource: path, cause })
        })
      )
  }
})

/** Methods that return an object which runs statements later. */
const preparing: ReadonlySet<PropertyKey> = new Set(["prepare", "createTagStore"])

/**
 * The database, or one of its prepared statements, with methods that throw outside a transaction. SQLite rolls back by
 * itself on a full disk, `OR ROLLBACK` and `RAISE(ROLLBACK)`. If the user's code catches that error, each further
 * statement would commit alone, unfenced.
 */
const insideTransaction = <Target extends object>(database: DatabaseSync, target: Target): Target =>
  new Proxy(target, {
    get: (_, key) => {
      const member: unknown = Reflect.get(target, key)
      if (typeof member !== "function" || key === "constructor") return member
      return (...parameters: ReadonlyArray<unknown>): unknown => {
        if (!database.isTransaction) throw transactionEnded()
        const result: unknown = Reflect.apply(member, target, parameters)
        return preparing.has(key) && Predicate.isObjectKeyword(result) ? insideTransaction(database, result) : result
      }
    }
  })
