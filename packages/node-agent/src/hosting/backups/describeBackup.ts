/**
 * Says what a backup holds, before an operator gives up data for it. It refuses nothing: the host that loads the file
 * decides.
 */
import { createReadStream } from "node:fs"
import { open, stat } from "node:fs/promises"
import { buffer } from "node:stream/consumers"
import { pathToFileURL } from "node:url"

import { BinaryReader } from "@bufbuild/protobuf/wire"
import { formatBytes } from "@coterie/election/rules"
import { DateTime } from "effect"

import { isSqlite } from "./backupLabel.ts"
import { type BackupName, parseName } from "./backupName.ts"
import { isBolt, readBolt } from "./boltFile.ts"

export const uncheckedWarning = (why: unknown): string =>
  `warning: could not check the backup: ${why instanceof Error ? why.message : String(why)}`

/** What a file's name says, if Coterie has named it. Compressing or downloading a file changes the end of its name. */
export const originByName = (name: string): BackupName | undefined =>
  parseName(name.replace(/(\.\d{3}Z)[^_]*$/, "$1.db"))

export const describeName = (name: string): ReadonlyArray<string> => {
  const origin = originByName(name)
  if (origin === undefined) return []
  const time = DateTime.formatIso(DateTime.makeUnsafe(origin.takenAt))
  return [`according to its name, the backup was taken of group ${origin.group} at ${time}`]
}

const emptyWarning = "warning: the backup is empty"

/** Whether a description says so. It may come from another agent or a custom host, which send only sentences. */
export const saysEmpty = (sentences: ReadonlyArray<string>): boolean =>
  sentences.some((sentence) => sentence.startsWith(emptyWarning))

/** The size of an unpacked backup, its number of keys or tables, and warnings. */
export const describeContent = async (path: string): Promise<ReadonlyArray<string>> => {
  const size = `the backup has ${formatBytes((await stat(path)).size)}`
  try {
    const head = await buffer(createReadStream(path, { end: 511 }))
    if (!isSqlite(head) && !isBolt(head)) return [size, uncheckedWarning("it is neither an etcd nor a SQLite database")]
    const { count, unit, warnings } = await (isBolt(head) ? keysIn(path) : tablesIn(path))
    return [`${size} and ${count} ${unit}${count === 1 ? "" : "s"}`, ...warnings]
  } catch (cause) {
    return [size, uncheckedWarning(cause)]
  }
}

const keysIn = async (path: string) => {
  const count = await countKeys(path)
  return { count, unit: "key", warnings: count === 0 ? [emptyWarning] : [] }
}

const tablesIn = async (path: string) => {
  const sqlite = await import("node:sqlite")
  // Without `immutable`, SQLite would create files beside a database in WAL mode.
  const database = new sqlite.DatabaseSync(new URL("?immutable=1", pathToFileURL(path)), { readOnly: true })
  try {
    const tables = database
      .prepare("SELECT name FROM pragma_table_list WHERE type IN ('table', 'virtual')")
      .all()
      .map(({ name }) => String(name))
      .filter((name) => !name.startsWith("sqlite_"))
    const hasRows = (table: string) =>
      database.prepare(`SELECT 1 FROM "${table.replaceAll('"', '""')}" LIMIT 1`).get() !== undefined
    const warnings: Array<string> = []
    try {
      if (!tables.some(hasRows)) warnings.push(`${emptyWarning}, as it has no rows`)
      // The host runs the check. Compiling it shows whether it needs a collation or a function of the application.
      database.prepare("PRAGMA quick_check")
    } catch (cause) {
      warnings.push(uncheckedWarning(cause))
    }
    return { count: tables.length, unit: "table", warnings }
  } finally {
    database.close()
  }
}

/** A revision is one byte longer if it deletes its key. */
const revisionBytes = 17

/**
 * Counts the keys in a database of etcd, because the machine that has the file may lack `etcdutl`. Deleted keys and
 * earlier revisions don't count. Rejects if the database is damaged.
 */
export const countKeys = async (path: string): Promise<number> => {
  const file = await open(path)
  try {
    const keys = new Set<string>()
    const { walkBucket } = await readBolt(file)
    await walkBucket("key", (revision, record) =>
      revision.length > revisionBytes ? keys.delete(keyOf(record)) : keys.add(keyOf(record))
    )
    // A restore raises the revision by writing a record without a key.
    keys.delete("")
    return keys.size
  } finally {
    await file.close()
  }
}

/** The key is the first field of a Protobuf message. */
const keyOf = (record: Buffer): string => {
  const reader = new BinaryReader(record)
  return record.length > 0 && reader.tag()[0] === 1 ? Buffer.from(reader.bytes()).toString("latin1") : ""
}
