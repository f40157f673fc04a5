/**
 * PostgreSQL. Each request takes one round trip and leaves nothing in its session, so it works through PgBouncer.
 *
 * A write locks its shard's row of the fences, and a claim updates that row. Row locks are not granted in order, so a
 * steady stream of writes could keep a claim waiting for ever. Both therefore take an advisory lock first.
 */
import { outsidersByDefault, revokeAll } from "@coterie/election/internal/postgresOutsiders"
import { Effect, Option, Predicate } from "effect"
import type { SqlClient, SqlError } from "effect/sql"

import { pauseMillisMax, requestMillis, type RowWrite, type WriteResult } from "../EntityRecords.ts"
import { refused } from "../refusals.ts"
import type { Dialect, Rows, Step } from "./Dialect.ts"
import { storedKey } from "./storedKey.ts"
import { createTables, type Tables } from "./tables.ts"

/** Longer than a dead machine's transaction lasts, and shorter than the client waits. */
const lockMillis = (pauseMillisMax + requestMillis) / 2

const batchLockMillis = 100

/** A commit that is not synchronous could be lost in a crash of the server. */
const safely = `set_config('idle_in_transaction_session_timeout', '${pauseMillisMax}', true),
  CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END AS commit`

const settingsOf = (millis: number): string => `SELECT ${safely}, set_config('lock_timeout', '${millis}', true) AS lock`

/** Under a stricter default isolation, a read that had waited for a lock would miss what it had waited for. */
const ownSettings = (millis: number): ReadonlyArray<Step> => [
  ["SET transaction_isolation = 'read committed'"],
  [settingsOf(millis)]
]

const joinedSettings: ReadonlyArray<Step> = [[`SELECT ${safely}`]]

const stateOf = ({ reason: { cause } }: SqlError.SqlError): string =>
  Predicate.hasProperty(cause, "code") && typeof cause.code === "string" ? cause.code : ""

/** The classes of SQLSTATE that end a statement before its commit. */
const refusals = /^(0A|2\w|40(?!003)|42|44|53|54|55|P0|57014)/

/** Takes the JSON of the writes. The server has received all of it, and has run `settings`, before its first lock. */
const writeAll = ({ entities, fences }: Tables, settings = "SELECT"): string => `
  WITH settings AS (${settings}), wanted AS (
    SELECT given.* FROM settings, json_to_recordset(?2::json) AS given(number integer, shard integer, token bigint,
      epoch bigint, key text, full_key text, hash bigint, expected bigint, state text, version bigint, alarm_at bigint)
  ), fence AS (
    SELECT found.* FROM (
      SELECT shard, pg_advisory_xact_lock_shared(hashtext(?3), shard) FROM (SELECT DISTINCT shard FROM wanted) shards
      ORDER BY shard OFFSET 0
    ) locked, LATERAL (
      SELECT shard, token, epoch FROM ${fences} WHERE kind = ?1 AND shard = locked.shard FOR SHARE
    ) found
  ), owned AS (
    SELECT wanted.*, expected = coalesce((
      SELECT version FROM ${entities} WHERE kind = ?1 AND key = wanted.key FOR NO KEY UPDATE
    ), 0) AS fits
    FROM wanted JOIN fence USING (shard, token) WHERE coalesce(wanted.epoch = fence.epoch, true)
  ), inserted AS (
    INSERT INTO ${entities} (kind, key, state, version, alarm_at, shard, hash, full_key)
    SELECT ?1, key, state::json, version, alarm_at, shard, hash, full_key FROM owned
    WHERE fits AND state IS NOT NULL AND expected = 0 ON CONFLICT (kind, key) DO NOTHING RETURNING key
  ), updated AS (
    INSERT INTO ${entities} (kind, key, state, version, alarm_at, shard, hash, full_key)
    SELECT ?1, key, state::json, version, alarm_at, shard, hash, full_key FROM owned
    WHERE fits AND state IS NOT NULL AND expected > 0 ON CONFLICT (kind, key) DO UPDATE
    SET state = excluded.state, version = excluded.version, alarm_at = excluded.alarm_at, shard = excluded.shard
  ), deleted AS (
    DELETE FROM ${entities} WHERE EXISTS (SELECT FROM owned WHERE state IS NULL)
      AND kind = ?1 AND key = ANY (ARRAY(SELECT key FROM owned WHERE fits AND state IS NULL))
  )
  SELECT number, fits AND (expected > 0 OR state IS NULL OR key IN (SELECT key FROM inserted)) AS stored FROM owned`

const asRecord = ({ epoch, expected, key, owner: { shard, token }, row }: RowWrite, number: number) => {
  const { fullKey, ...stored } = storedKey(key)
  const { alarmAt, state, version } = row ?? {}
  return { number, shard, token, epoch, ...stored, full_key: fullKey, expected, state, version, alarm_at: alarmAt }
}

export const postgresDialect = (sql: SqlClient.SqlClient, tables: Tables): Dialect => {
  const texts = new Map<string, string>()
  const statement = ([text, ...parameters]: Step) =>
    sql.unsafe<Rows[number]>(
      texts.getOrInsertComputed(text, () => text.replaceAll(/\?(\d)/g, "$$$1")),
      parameters
    )
  const inOrder = (steps: ReadonlyArray<Step>) => Effect.forEach(steps, statement)
  // Other drivers, and this one before Effect 4.2, cannot send a transaction at once.
  const isPipelined = sql.driver === "pg" && Predicate.isFunction(sql.batch)
  const together = (steps: ReadonlyArray<Step>, millis = lockMillis) =>
    Effect.flatMap(Effect.serviceOption(sql.transactionService), (open) => {
      const settings = Option.isSome(open) ? joinedSettings : ownSettings(millis)
      const all = [...settings, ...steps]
      const sent = isPipelined
        ? sql.batch(all.map(statement))
        : Option.isSome(open)
          ? inOrder(all)
          : sql.withTransaction(inOrder(all))
      return Effect.map(sent, (results: ReadonlyArray<Rows>) => results.slice(settings.length))
    })
  const atomically: Dialect["atomically"] = (effect) =>
    sql.withTransaction(Effect.andThen(inOrder(ownSettings(lockMillis)), effect))
  const lockName = (kind: string): string => `${tables.fences} ${kind}`
  const writeText = writeAll(tables)
  const singleText = writeAll(tables, settingsOf(batchLockMillis))
  /**
   * The driver prepares only a statement that is sent by itself, and planning takes longer than one write. Under a
   * stricter isolation, the server refuses this statement instead of missing a change, and the write is then sent
   * alone. Larger batches are planned each time, because a plan that was made for a small table would scan it for each
   * key.
   */
  const send = (count: number, as: "batch" | "alone", ...parameters: ReadonlyArray<string>) =>
    as === "batch" && count === 1
      ? statement([singleText, ...parameters])
      : Effect.map(
          together([[writeText, ...parameters]], as === "batch" ? batchLockMillis : lockMillis),
          ([rows = []]) => rows
        )

  return {
    prepare: prepare({ atomically, statement }, tables),
    together,
    atomically,
    lock: (mode, kind, name) => {
      const take = `SELECT 1 FROM pg_advisory_xact_lock${mode === "shared" ? "_shared" : ""}`
      return typeof name === "number"
        ? [[`${take}(hashtext(?1), ?2)`, lockName(kind), name]]
        : [[`${take}(hashtextextended(?1, 0))`, `${lockName(kind)} ${name}`]]
    },
    locking: (mode) => (mode === "shared" ? "FOR SHARE" : "FOR NO KEY UPDATE"),
    write: (writes, as) => {
      const kind = writes[0]?.owner.kind ?? ""
      return Effect.map(send(writes.length, as, kind, JSON.stringify(writes.map(asRecord)), lockName(kind)), (rows) => {
        const results = writes.map((): WriteResult => "fenced")
        for (const { number, stored } of rows) results[Number(number)] = stored === true ? "stored" : "conflict"
        return results
      })
    },
    rowsAtOnce: undefined,
    isRefusal: (error) => refusals.test(stateOf(error))
  }
}

interface Session {
  readonly atomically: Dialect["atomically"]
  readonly statement: (step: Step) => Effect.Effect<Rows, SqlError.SqlError>
}

const privileges = ["SELECT", "INSERT", "UPDATE", "DELETE"]

const inspect = `
  SELECT name, pg_class.oid IS NOT NULL AS found, current_user::text AS role, pg_has_role(relowner, 'USAGE') AS owned,
    ${privileges.map((one) => `has_table_privilege(pg_class.oid, '${one}')`).join(" AND ")} AS usable,
    ${outsidersByDefault} AS outsiders
  FROM unnest(ARRAY[?1, ?2, ?3]::text[]) name LEFT JOIN pg_class ON pg_class.oid = to_regclass(name)`

/** It is one transaction, so no role that gets new tables by default, such as Supabase's `anon`, ever sees them. */
const prepare = ({ atomically, statement }: Session, tables: Tables): Dialect["prepare"] => {
  const { entities, fences, kinds } = tables
  const inspectTables = statement([inspect, kinds, fences, entities])
  const create = Effect.gen(function* () {
    for (const text of createTables(tables, "pg")) yield* statement([text])
  }).pipe(
    Effect.catchIf(
      (error) => stateOf(error) === "42501",
      () =>
        refused(
          `${entities} or another table is missing, and this role may not create it; run the statements of "Create the tables yourself" in docs/reference/stored-state.md`
        )
    )
  )
  const isMissing = Effect.map(inspectTables, (rows) => rows.some(({ found }) => found !== true))
  return atomically(
    Effect.gen(function* () {
      // Two processes that create or revoke at the same time would fail, even with IF NOT EXISTS.
      yield* statement(["SELECT 1 FROM pg_advisory_xact_lock(hashtextextended(?1, 0))", kinds])
      if (yield* isMissing) yield* create
      for (const { name, outsiders, owned, role, usable } of yield* inspectTables) {
        if (usable !== true)
          return yield* refused(
            `this role may not use ${String(name)}; run GRANT ${privileges.join(", ")} ON ${kinds}, ${fences}, ${entities} TO "${String(role)}"`
          )
        if (typeof outsiders !== "string") continue
        const run = revokeAll(String(name), outsiders)
        if (owned === true) yield* statement([run])
        else
          yield* Effect.logWarning("other roles may change stored entities; only the table's owner can end that", {
            run
          })
      }
    })
  )
}
