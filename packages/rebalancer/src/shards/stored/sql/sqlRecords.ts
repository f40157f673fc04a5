/** `EntityRecords` in the database of the user's `SqlClient`. */
import { Context, Effect, FiberSet, Option, Predicate, Schema, Semaphore } from "effect"
import { SqlClient, SqlError } from "effect/sql"

import {
  type EntityRecords,
  type EntityRow,
  EntityStoreFailed,
  type Ownership,
  requestMillis,
  type RowWrite
} from "../EntityRecords.ts"
import { lost, refused, timedOut } from "../refusals.ts"
import type { Dialect, Rows } from "./Dialect.ts"
import { postgresDialect } from "./postgres.ts"
import { shareWrites } from "./shareWrites.ts"
import { claimShard, reshard } from "./sqlClaim.ts"
import { sqliteDialect } from "./sqlite.ts"
import { storedKey } from "./storedKey.ts"
import { tablesOf } from "./tables.ts"

/** A change of the number of shards rewrites every row with a deadline. */
const reshardMillis = 600_000

/** A database that is down holds up the start for this long. */
const startMillis = 2000

const within = (millis: number) =>
  Effect.timeoutOrElse({ duration: millis, orElse: () => Effect.fail(timedOut(millis)) })

const failureOf = (dialect: Dialect, error: SqlError.SqlError): EntityStoreFailed => {
  const { cause } = error.reason
  const detail = `the database has failed: ${Predicate.isError(cause) && cause.message !== "" ? cause.message : error.message}`
  return new EntityStoreFailed({ detail, mayBeStored: !dialect.isRefusal(error), cause: error })
}

const rowOf = ({ alarm_at: alarmAt, state, version }: Rows[number]): EntityRow => ({
  state: String(state),
  version: Number(version),
  alarmAt: alarmAt === null ? undefined : Number(alarmAt)
})

const decodeKey = Schema.decodeUnknownSync(Schema.fromJsonString(Schema.String))

/** Keeps the errors of a user's effect apart from those of its transaction. */
interface Own<E> {
  readonly _tag: "Own"
  readonly error: E
}

export const makeSqlRecords = Effect.fnUntraced(function* (prefix: string) {
  const sql = (yield* SqlClient.SqlClient).withoutTransforms()
  const tables = tablesOf(prefix)
  const { entities, fences } = tables
  const dialect = sql.onDialectOrElse({
    pg: () => postgresDialect(sql, tables),
    sqlite: () => sqliteDialect(sql, tables),
    orElse: () => undefined
  })
  if (dialect === undefined) return yield* refused(`stored entities need PostgreSQL or SQLite, and not ${sql.driver}`)
  const explained = <A, E>(effect: Effect.Effect<A, E | SqlError.SqlError>) =>
    Effect.catchIf(
      effect,
      (error) => error instanceof SqlError.SqlError,
      (error) => Effect.fail(failureOf(dialect, error))
    )

  let isPrepared = false
  const prepare = Semaphore.makeUnsafe(1).withPermit(
    Effect.suspend(() =>
      isPrepared ? Effect.void : Effect.map(explained(dialect.prepare), () => void (isPrepared = true))
    )
  )
  yield* Effect.catchIf(
    within(startMillis)(prepare),
    ({ cause, mayBeStored }) => mayBeStored || (cause instanceof SqlError.SqlError && cause.isRetryable),
    ({ detail }) => Effect.logWarning("stored entities cannot use their database yet", { reason: detail })
  )

  const outside = <A, E>(effect: Effect.Effect<A, E>) =>
    Effect.updateContext(effect, (services: Context.Context<never>) => Context.omit(sql.transactionService)(services))

  // All shards claim at once, and their steps would leave no pause.
  const resharding = Semaphore.makeUnsafe(1)
  const claim = (owner: Ownership) =>
    within(requestMillis)(Effect.andThen(prepare, explained(claimShard(dialect, tables, owner)))).pipe(
      Effect.filterOrElse(Predicate.isNumber, () =>
        within(reshardMillis)(resharding.withPermit(explained(reshard(dialect, tables, owner))))
      ),
      // A restore may have taken the tables away.
      Effect.tapErrorTag("EntityStoreFailed", () => Effect.sync(() => (isPrepared = false))),
      outside
    )

  const transaction = Effect.map(Effect.serviceOption(sql.transactionService), (open) =>
    Option.isSome(open) ? { connection: open.value[0], afterCommit: sql.afterCommit, outside } : undefined
  )

  const fork = yield* FiberSet.makeRuntime()
  // A batch belongs to no caller's trace.
  const sendBatch = (writes: ReadonlyArray<RowWrite>) =>
    Effect.withTracerEnabled(within(requestMillis)(explained(dialect.write(writes, "batch"))), false)
  const sendAlone = (write: RowWrite) =>
    Effect.map(explained(dialect.write([write], "alone")), ([result = "fenced"]) => result)
  const queues = new Map<string, ReturnType<typeof shareWrites>>()

  return {
    claim,
    transaction,
    read: Effect.fnUntraced(function* (kind, given) {
      const { key } = storedKey(given)
      const isHeld = (yield* transaction) !== undefined
      const select = `SELECT CAST(state AS text) AS state, version, alarm_at FROM ${entities} WHERE kind = ?1 AND key = ?2`
      const results = yield* explained(
        dialect.together([
          ...dialect.lock(isHeld ? "alone" : "shared", kind, key),
          [isHeld ? `${select} ${dialect.locking("alone")}` : select, kind, key]
        ])
      )
      const [found] = results.at(-1) ?? []
      return found && rowOf(found)
    }),
    write: Effect.fnUntraced(function* (write) {
      if ((yield* transaction) !== undefined) return yield* sendAlone(write)
      const result = yield* queues.getOrInsertComputed(write.owner.kind, () => shareWrites(sendBatch, fork))(write)
      return result === "alone" ? yield* sendAlone(write) : result
    }),
    deadlines: Effect.fnUntraced(function* ({ kind, shard }, { after, limit, until }) {
      const select = `SELECT key, full_key, alarm_at FROM ${entities}
        WHERE kind = ?1 AND shard = ?2 AND alarm_at <= ?3 AND (alarm_at, key) > (?4, ?5) ORDER BY alarm_at, key LIMIT ?6`
      const from = after === undefined ? [Number.MIN_SAFE_INTEGER, ""] : [after.at, storedKey(after.key).key]
      const [rows = []] = yield* explained(dialect.together([[select, kind, shard, until, ...from, limit]]))
      return rows.map(({ alarm_at: at, full_key: fullKey, key }) => ({
        key: fullKey === null ? String(key) : decodeKey(fullKey),
        at: Number(at)
      }))
    }),
    fenced: <A, E, R>(owner: Ownership, effect: Effect.Effect<A, E, R>) => {
      const { kind, shard, token } = owner
      const select = `SELECT 1 FROM ${fences} WHERE kind = ?1 AND shard = ?2 AND token = ?3 ${dialect.locking("shared")}`
      const check = dialect.together([...dialect.lock("shared", kind, shard), [select, kind, shard, token]])
      return within(requestMillis)(check).pipe(
        Effect.filterOrFail(
          (results) => results.at(-1)?.length === 1,
          () => lost(owner)
        ),
        Effect.andThen(Effect.mapError(effect, (error): Own<E> => ({ _tag: "Own", error }))),
        sql.withTransaction,
        Effect.mapError((error) =>
          error._tag === "Own" ? error.error : error._tag === "SqlError" ? failureOf(dialect, error) : error
        )
      )
    }
  } satisfies EntityRecords
})
