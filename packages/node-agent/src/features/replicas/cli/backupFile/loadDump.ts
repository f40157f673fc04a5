/**
 * Builds a SQLite database from an SQL dump. rqlite would take the whole dump as one entry of its log, and would not
 * notice that it is cut off.
 */
import type { DatabaseSync } from "node:sqlite"

import { getBOMEncoding, legacyHookDecode } from "@exodus/bytes/encoding-lite.js"

import { codeOf } from "../../../../system/attempt.ts"
import { splitStatements, type Statement } from "./core/statements.ts"

/** Judges a file by its first bytes. */
export const isDump = (head: Uint8Array): boolean =>
  /^\s*(--|\/\*|(\.dbconfig|PRAGMA|BEGIN|CREATE|DROP|INSERT)\b)/i.test(legacyHookDecode(head))

const byHand = "or load it with sqlite3, and give the database"

const cutOff = "the dump is cut off, as it ends within a statement or before its COMMIT; give the whole file"

const lacksSemicolon = "the dump may be cut off, as its last statement has no semicolon; add one if the file is whole"

/** The output of `.recover` begins with this command of the sqlite3 shell. */
const shellPreamble = /^\.dbconfig defensive off\b/

async function* statementsIn(bytes: AsyncIterable<Uint8Array>): AsyncIterable<ReadonlyArray<Statement>> {
  let decoder: InstanceType<typeof TextDecoder> | undefined
  let text = ""
  let splitAt = 0
  for await (const chunk of bytes) {
    decoder ??= new TextDecoder(getBOMEncoding(chunk) ?? "utf-8", { fatal: true })
    text += decoder.decode(chunk, { stream: true })
    if (text.length < splitAt) continue
    const { rest, statements } = splitStatements(text.replace(shellPreamble, ""))
    // A long statement would otherwise be scanned once for each chunk.
    ;[text, splitAt] = [rest, 2 * rest.length]
    yield statements
  }
  const { rest, statements } = splitStatements(`${text}${decoder?.decode() ?? ""}\n;`)
  if (rest !== "") throw new Error(cutOff)
  if (!/^(COMMIT\s*)?;$/i.test(statements.at(-1)?.outline ?? "")) throw new Error(lacksSemicolon)
  yield statements
}

const run = (database: DatabaseSync, { outline, sql }: Statement): void => {
  if (/^(ATTACH|VACUUM\b[^]*\bINTO)\b/i.test(outline)) throw new Error("a dump may not open other files")
  if (/^ROLLBACK\b/i.test(outline)) throw new Error("ROLLBACK marks the dump of a damaged database")
  if (sql.includes("\0")) throw new Error("the statement has a NUL character")
  database.exec(sql)
}

/** rqlite dumps a virtual table, and then the shadow tables that SQLite has already created for it. */
const remedyFor = (database: DatabaseSync, why: string): string => {
  const table = /^table ['"]?(.+?)['"]? already exists/.exec(why)?.[1]
  const isShadow =
    table !== undefined && database.prepare("SELECT type FROM pragma_table_list(?)").get(table)?.["type"] === "shadow"
  return isShadow
    ? "it belongs to a full-text or other virtual table, which rqlite cannot dump as SQL; give the SQLite file that GET /db/backup returns"
    : `correct that, ${byHand}`
}

const breaksIn = (text: string): number => text.split("\n").length - 1

export const loadDump = async (
  bytes: AsyncIterable<Uint8Array>,
  target: string,
  signal: AbortSignal
): Promise<void> => {
  const sqlite = await import("node:sqlite")
  // These are the defaults of SQLite itself. A dump with a virtual table writes to the schema.
  const options = {
    enableForeignKeyConstraints: false,
    enableDoubleQuotedStringLiterals: true,
    defensive: false
  }
  const database = new sqlite.DatabaseSync(target, options)
  let line = 1
  const runNext = (statement: Statement) => {
    try {
      run(database, statement)
      line += breaksIn(statement.sql)
    } catch (cause) {
      const at = line + breaksIn(statement.sql) - breaksIn(statement.sql.trimStart())
      const why = cause instanceof Error ? cause.message : String(cause)
      throw new Error(`line ${at} of the dump fails: ${why}; ${remedyFor(database, why)}`, { cause })
    }
  }
  try {
    database.exec("PRAGMA journal_mode = MEMORY; PRAGMA synchronous = OFF")
    for await (const statements of statementsIn(bytes)) {
      signal.throwIfAborted()
      statements.forEach(runNext)
    }
    if (database.isTransaction) throw new Error(cutOff)
    if (database.prepare("SELECT 1 FROM sqlite_schema").get() === undefined)
      throw new Error("the dump creates no table; check the database from which it was taken")
  } catch (cause) {
    if (codeOf(cause) !== "ERR_ENCODING_INVALID_ENCODED_DATA") throw cause
    throw new Error(`the dump is not UTF-8 text; convert it with iconv, ${byHand}`, { cause })
  } finally {
    database.close()
  }
}
