/**
 * What real tenants store. Their files are sound, but they look damaged to a careless check: SQLite's integrity check
 * rejects them, and each replica computes its own defaults. A write goes into every table, and counts as held only if
 * all deterministic tables have it.
 */
import { randomBytes } from "node:crypto"
import { setTimeout as pause } from "node:timers/promises"

import { type Ask, etcdClient, rqliteClient } from "@coterie/tools-engines"

import type { EngineName } from "../core/planSeed.ts"
import { type Engine, enginesThrough } from "../engines.ts"

const schema = [
  "CREATE TABLE w (value, padding)",
  "CREATE TABLE documents (id INTEGER PRIMARY KEY, value, body, size, label AS (upper(value)) STORED)",
  "CREATE VIRTUAL TABLE titles USING fts4(content='documents', value)",
  "CREATE VIRTUAL TABLE notes USING fts5(value, body)",
  "CREATE TABLE orders (value TEXT NOT NULL, cents INTEGER, euros REAL AS (cents / 100.0)) STRICT",
  "CREATE TABLE ledger (value TEXT, cents INTEGER AS (value)) STRICT",
  "CREATE TABLE profiles (value, body)",
  "CREATE TABLE users (id TEXT PRIMARY KEY DEFAULT (lower(hex(randomblob(16)))), name TEXT UNIQUE)",
  "CREATE TABLE events (value, day DEFAULT CURRENT_TIMESTAMP, instant DEFAULT (julianday('now')), dice DEFAULT (random()))",
  "INSERT INTO users (name) VALUES ('first')"
]

/** The values that every deterministic table has. The full-text tables are read through their indexes. */
export const heldValues: string = [
  "SELECT value FROM w",
  "SELECT value FROM documents WHERE length(body) = size",
  "SELECT value FROM titles WHERE titles MATCH 't*'",
  "SELECT value FROM notes WHERE notes MATCH 'note'",
  "SELECT value FROM orders",
  "SELECT value FROM profiles WHERE body = '{}'"
].join(" INTERSECT ")

/** SQLite's integrity check rejects the content of these tables, also in a sound file. */
export const oddTables: ReadonlyArray<string> = ["titles", "ledger", "profiles"]

/**
 * The first error ends an integrity check, so a group has at most one such row. Without one, the check reaches the
 * full-text index.
 */
const oddRows = ["INSERT INTO profiles VALUES ('old', '')", "INSERT INTO ledger VALUES ('no number')"]

const unless = (expected: RegExp) => (cause: unknown) => {
  if (!expected.test(String(cause))) throw cause
}

/** It may be repeated. Any three variants in a row have invalid JSON, a value of the wrong type, and neither. */
export const createSchema = async (ask: Ask, url: string, variant: number): Promise<void> => {
  // Without these parameters, rqlite would replace the functions in the defaults with constants.
  const run = (...statements: ReadonlyArray<string>) =>
    rqliteClient(ask).sql(url, "execute?transaction&norwrandom&norwtime", ...statements)
  await run(...schema).catch(unless(/already exists/))
  // A newer SQLite refuses the wrong type.
  const row = oddRows[variant % (oddRows.length + 1)]
  if (row !== undefined) await run(row).catch(unless(/cannot store|malformed JSON/))
  await run("ALTER TABLE profiles ADD COLUMN name AS (json_extract(body, '$.name'))").catch(unless(/duplicate column/))
}

const serialOf = (value: string): number => Number(value.split("/")[1])

/** About every five seconds, a value spans many pages. */
const bodyOf = (value: string): string => randomBytes(serialOf(value) % 25 === 0 ? 50_000 : 20).toString("hex")

/** Only the leader knows the id that the client reads back, so the constraint refuses the update only there. */
const renameInVain = async (ask: Ask, url: string, name: string): Promise<void> => {
  const [id] = await rqliteClient(ask).sql(url, "query", `SELECT id FROM users WHERE name = '${name}'`)
  await ask(`${url}/db/execute`, [`UPDATE users SET name = 'first' WHERE id = '${id}'`])
}

const etcd = (ask: Ask): Engine => ({
  ...enginesThrough.etcd(ask),
  write: (url, value) => etcdClient(ask).put(url, `w/${value}`, bodyOf(value))
})

const rqlite = (ask: Ask): Engine => ({
  ...enginesThrough.rqlite(ask),
  write: async (url, value, { isTransaction = false, route = "execute" } = {}) => {
    const id = serialOf(value)
    const body = bodyOf(value)
    await rqliteClient(ask).sql(
      url,
      `${route}${isTransaction ? "?transaction" : ""}`,
      `INSERT INTO w (value) VALUES ('${value}')`,
      `INSERT INTO documents VALUES (${id}, '${value}', '${body}', ${body.length})`,
      `INSERT INTO notes VALUES ('${value}', 'note ${id}')`,
      `INSERT INTO orders VALUES ('${value}', ${id})`,
      `INSERT INTO profiles VALUES ('${value}', '{}')`,
      `INSERT INTO users (name) VALUES ('${value}')`,
      `INSERT INTO events (value) VALUES ('${value}')`
    )
    // Until the second request, the index does not match its table.
    await pause(50)
    await rqliteClient(ask).sql(url, "execute", `INSERT INTO titles (docid, value) VALUES (${id}, '${value}')`)
    if (id % 25 === 1) void renameInVain(ask, url, value).catch(() => undefined)
  },
  read: async (url) => await rqliteClient(ask).sql(url, "query?level=none", heldValues)
})

/** By name, for a client that sends its requests in this way. On rqlite, call `createSchema` first. */
export const tenantEnginesThrough: Record<EngineName, (ask: Ask) => Engine> = { etcd, rqlite }
