/** SQLite, whose file several processes may share. It has one writer at a time, so nothing else needs a lock. */
import { Effect, Option, Schedule } from "effect"
import { SqlClient, SqlError } from "effect/sql"

import type { RowWrite, WriteResult } from "../EntityRecords.ts"
import type { Dialect, Rows, Step } from "./Dialect.ts"
import { storedKey } from "./storedKey.ts"
import { createTables, type Tables } from "./tables.ts"

const isBusy = (error: unknown): boolean =>
  error instanceof SqlError.SqlError && error.reason._tag === "LockTimeoutError"

/** Waiters are not served in order. With longer pauses, a busy writer could keep another from ever getting a turn. */
const whileBusy = Schedule.jittered(Schedule.min([Schedule.exponential(2), Schedule.spaced(50)]))

export const sqliteDialect = (sql: SqlClient.SqlClient, tables: Tables): Dialect => {
  const { entities, fences } = tables
  const statement = ([text, ...parameters]: Step): Effect.Effect<Rows, SqlError.SqlError> =>
    sql.unsafe<Rows[number]>(text, parameters)

  /**
   * While SQLite waits for another process, this one stands still and could lose its leases. A transaction that has
   * begun with a read does not wait: it fails at once, and is tried again.
   */
  const atomically: Dialect["atomically"] = (effect) =>
    sql
      .withTransaction(Effect.andThen(statement(["SELECT 1 FROM sqlite_master LIMIT 1"]), effect))
      .pipe(
        Effect.provideService(SqlClient.BeginTransaction, "BEGIN"),
        Effect.retry({ while: isBusy, schedule: whileBusy })
      )
  const joining = <A>(effect: Effect.Effect<A, SqlError.SqlError>) =>
    Effect.flatMap(Effect.serviceOption(sql.transactionService), (open) =>
      Option.isSome(open) ? effect : atomically(effect)
    )

  const write = Effect.fnUntraced(function* ({ epoch, expected, key: given, owner, row }: RowWrite) {
    const { kind, shard, token } = owner
    const { fullKey, hash, key } = storedKey(given)
    const [found] = yield* statement([
      `SELECT coalesce((SELECT version FROM ${entities} WHERE kind = ?1 AND key = ?2), 0) AS version
       FROM ${fences} WHERE kind = ?1 AND shard = ?3 AND token = ?4 AND epoch = coalesce(?5, epoch)`,
      kind,
      key,
      shard,
      token,
      epoch ?? null
    ])
    if (found === undefined) return "fenced" satisfies WriteResult
    if (Number(found["version"]) !== expected) return "conflict" satisfies WriteResult
    const upsert = `INSERT INTO ${entities} (kind, key, state, version, alarm_at, shard, hash, full_key)
      VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8)
      ON CONFLICT (kind, key) DO UPDATE SET state = ?3, version = ?4, alarm_at = ?5, shard = ?6`
    yield* statement(
      row === undefined
        ? [`DELETE FROM ${entities} WHERE kind = ?1 AND key = ?2`, kind, key]
        : [upsert, kind, key, row.state, row.version, row.alarmAt ?? null, shard, hash, fullKey]
    )
    return "stored" satisfies WriteResult
  })

  return {
    prepare: Effect.gen(function* () {
      // With less than FULL, a power cut takes back the last commits. macOS also needs fullfsync.
      const [level] = yield* statement(["PRAGMA synchronous"])
      if (Number(level?.["synchronous"]) < 2) yield* statement(["PRAGMA synchronous = FULL"])
      yield* statement(["PRAGMA fullfsync = ON"])
      yield* atomically(Effect.forEach(createTables(tables, "sqlite"), (text) => statement([text])))
    }),
    together: (steps) => joining(Effect.forEach(steps, statement)),
    atomically,
    lock: () => [],
    locking: () => "",
    write: (writes) => joining(Effect.forEach(writes, write)),
    rowsAtOnce: 2000,
    isRefusal: ({ reason }) => ["ConstraintError", "UniqueViolation", "SqlSyntaxError"].includes(reason._tag)
  }
}
