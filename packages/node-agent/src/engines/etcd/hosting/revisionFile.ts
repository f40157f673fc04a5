/** The revision in a database file of etcd that no process has open. */
import { open } from "node:fs/promises"

import { elementBytes, leafFlag, meta, numberAt, page, readBolt } from "../../../hosting/backups/boltFile.ts"
import { attempt } from "../../../system/attempt.ts"

/** The revision of the last record, to which `--bump-revision` adds. */
export const lastRevisionIn = (path: string) =>
  attempt("read the backup's revision", async () => {
    await using file = await open(path)
    let revision = 0
    const { walkBucket } = await readBolt(file)
    await walkBucket("key", (key) => (revision = Number(key.readBigUInt64BE())), { isLastOnly: true })
    return revision
  })

const compactedKey = "finishedCompactRev"

/**
 * Stands in for `--bump-revision` before 3.4.27 and 3.5.10. etcd starts at the revision up to which its database is
 * compacted, if no record is later. The bucket `meta` holds that revision, and gets a new page at the end of the file.
 */
export const markCompacted = (path: string, revision: number) =>
  attempt("raise the revision", async () => {
    await using file = await open(path, "r+")
    const { latest, pageBytes, rootAt, walkBucket } = await readBolt(file)
    const entries = new Map<string, Buffer>()
    await walkBucket("meta", (key, value) => entries.set(String(key), value))
    const compacted = Buffer.alloc(17).fill("_", 8, 9)
    compacted.writeBigUInt64BE(BigInt(revision))
    const id = numberAt(latest, meta.pages)
    const leaf = leafPage(id, entries.set(compactedKey, compacted), pageBytes)
    latest.writeBigUInt64LE(BigInt(id + 1), meta.pages)
    latest.writeBigUInt64LE(fnv1a(latest.subarray(meta.magic, meta.checksum)), meta.checksum)
    await file.write(leaf, 0, pageBytes, id * pageBytes)
    // A page begins with its id.
    await file.write(leaf, 0, 8, rootAt("meta"))
    await file.write(latest, 0, meta.end, numberAt(latest, 0) * pageBytes)
  })

const leafPage = (id: number, entries: ReadonlyMap<string, Buffer>, pageBytes: number): Buffer => {
  const leaf = Buffer.alloc(pageBytes)
  leaf.writeBigUInt64LE(BigInt(id))
  leaf.writeUInt16LE(leafFlag, page.flags)
  leaf.writeUInt16LE(entries.size, page.count)
  let end = page.body + entries.size * elementBytes
  for (const [index, [key, value]] of [...entries].toSorted(([one], [other]) => (one < other ? -1 : 1)).entries()) {
    const element = page.body + index * elementBytes
    const entry = Buffer.concat([Buffer.from(key), value])
    leaf.writeUInt32LE(end - element, element + 4)
    leaf.writeUInt32LE(entry.length - value.length, element + 8)
    leaf.writeUInt32LE(value.length, element + 12)
    // Unlike `copy`, this throws if the page is full.
    leaf.set(entry, end)
    end += entry.length
  }
  return leaf
}

/** The checksum of a meta page. */
const fnv1a = (bytes: Buffer): bigint =>
  bytes.reduce((hash, byte) => BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100_0000_01b3n), 0xcbf2_9ce4_8422_2325n)
