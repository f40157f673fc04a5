/**
 * Gives a backup a checksum and its group's id, inside the file, so that both survive any copy and any new name.
 *
 * The label is one more page after the database. SQLite and bbolt take the number of pages from their headers, so the
 * engines' own tools and earlier releases still open the file. Its last 512 bytes are JSON, padded with spaces, and the
 * SHA-256 of all that precedes it. A snapshot of etcd must end with exactly that hash, so ours replaces its own.
 *
 * A file without a label has no checksum of ours. A SQLite file with a page in its place has lost its label.
 */
import { createHash } from "node:crypto"
import { createReadStream } from "node:fs"
import { stat, truncate } from "node:fs/promises"
import { buffer } from "node:stream/consumers"
import { pipeline } from "node:stream/promises"

import { Option, Schema } from "effect"

import { DataDamaged } from "../replicaFailure.ts"
import { isBolt } from "./boltFile.ts"

/** A later version may only add optional fields, and `schema` must stay the first. */
const Label = Schema.Struct({
  schema: Schema.Literal("backup-label/v1"),
  group: Schema.String,
  id: Schema.String,
  /** The size of the database, without the label. */
  sizeBytes: Schema.Natural
})

const labelStart = '{"schema":"backup-label/v1"'

const hashBytes = 32

/** The smallest page of SQLite. */
const tailBytes = 512

/** etcdutl looks for a hash only after a multiple of 512 bytes. */
const boltLabelBytes = 4096

/** Judges a file by its first bytes. */
export const isSqlite = (head: Buffer): boolean => head.toString("latin1", 0, 16) === "SQLite format 3\0"

/** Passes a whole backup on, and adds the label. The file of an engine that we don't know stays as it is. */
export async function* labelled(
  chunks: AsyncIterable<Uint8Array>,
  { group, id }: Record<"group" | "id", string>
): AsyncIterable<Uint8Array> {
  const hash = createHash("sha256")
  let head = Buffer.of()
  let held = Buffer.of()
  let passedBytes = 0
  for await (const chunk of chunks) {
    if (head.length < tailBytes) head = Buffer.concat([head, chunk.subarray(0, tailBytes)])
    const all = Buffer.concat([held, chunk])
    const ready = all.subarray(0, -hashBytes)
    held = all.subarray(-hashBytes)
    passedBytes += ready.length
    hash.update(ready)
    yield ready
  }
  if (!isBolt(head) && !isSqlite(head)) {
    yield held
    return
  }
  const rest = isBolt(head) ? Buffer.of() : held
  const label = Buffer.alloc(isBolt(head) ? boltLabelBytes : pageBytesOf(head) - hashBytes, " ")
  const text = JSON.stringify({ schema: "backup-label/v1", group, id, sizeBytes: passedBytes + rest.length })
  label.write(text, label.length + hashBytes - tailBytes)
  yield Buffer.concat([rest, label, hash.update(rest).update(label).digest()])
}

const pageBytesOf = (head: Buffer): number => (head.readUInt16BE(16) === 1 ? 65_536 : head.readUInt16BE(16))

/** Whether the file ends with the SHA-256 of the rest, as one with a label does, and any snapshot of etcd. */
export const endsWithHash = async (path: string, signal?: AbortSignal): Promise<boolean> => {
  const start = (await stat(path)).size - hashBytes
  if (start <= 0) return false
  const hash = createHash("sha256")
  await pipeline(createReadStream(path, { end: start - 1, highWaterMark: 2 ** 20 }), hash, { signal })
  return (await buffer(hash)).equals(await buffer(createReadStream(path, { start })))
}

export const checksumMismatch = (): DataDamaged =>
  new DataDamaged({
    message: "the backup is damaged or has been changed, as its checksum does not match; give another one"
  })

const decodeLabel = Schema.decodeOption(Schema.fromJsonString(Label))

const hasSparePage = (head: Buffer, sizeBytes: number): boolean =>
  isSqlite(head) && head.length >= tailBytes && sizeBytes === (head.readUInt32BE(28) + 1) * pageBytesOf(head)

/** Undefined if the file has no label. Rejects if it does not match its checksum. */
export const checkLabel = async (path: string, signal?: AbortSignal): Promise<typeof Label.Type | undefined> => {
  const { size } = await stat(path)
  const start = Math.max(0, size - tailBytes)
  const text = (await buffer(createReadStream(path, { start }))).toString("utf8", 0, tailBytes - hashBytes)
  if (!text.startsWith(labelStart)) {
    if (hasSparePage(await buffer(createReadStream(path, { end: tailBytes })), size)) throw checksumMismatch()
    return undefined
  }
  if (!(await endsWithHash(path, signal))) throw checksumMismatch()
  return Option.getOrThrowWith(decodeLabel(text), checksumMismatch)
}

/** The engine would keep the page in its SQLite file, and might put it into a later backup. etcd needs the hash. */
export const dropLabel = async (path: string, { sizeBytes }: typeof Label.Type): Promise<void> => {
  if (isSqlite(await buffer(createReadStream(path, { end: tailBytes })))) await truncate(path, sizeBytes)
}
