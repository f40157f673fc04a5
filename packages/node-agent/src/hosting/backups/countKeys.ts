/**
 * Counts the keys in a database of etcd, because the machine that has the file may lack `etcdutl`. The offsets are
 * those of bbolt's `page.go`.
 */
import { type FileHandle, open } from "node:fs/promises"

import { BinaryReader } from "@bufbuild/protobuf/wire"

const page = { flags: 8, count: 10, overflow: 12, body: 16 }

const meta = { magic: 16, pageBytes: 24, root: 32, transaction: 64, end: 80 }

const branchFlag = 1
const leafFlag = 2
const elementBytes = 16
const bucketBytes = 16

/** A revision is one byte longer if it deletes its key. */
const revisionBytes = 17

type Visit = (key: Buffer, value: Buffer) => void

/** Judges a file by its first bytes. */
export const isBolt = (head: Buffer): boolean =>
  head.length >= meta.end && head.readUInt32LE(meta.magic) === 0xed0c_daed

const numberAt = (bytes: Buffer, at: number): number => Number(bytes.readBigUInt64LE(at))

/** Deleted keys and earlier revisions don't count. Rejects if the database is damaged. */
export const countKeys = async (path: string): Promise<number> => {
  const file = await open(path)
  try {
    const keys = new Set<string>()
    await walkBucket(file, "key", (revision, record) =>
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

/** Visits the entries of a top-level bucket, in order. */
const walkBucket = async (file: FileHandle, name: string, visitEntry: Visit): Promise<void> => {
  const { size } = await file.stat()
  const seen = new Set<number>()
  const read = async (at: number, length: number) => {
    if (at + length > size || length >= 2 ** 31) throw new Error("it is cut off or damaged")
    return (await file.read(Buffer.alloc(length), 0, length, at)).buffer
  }
  const first = await read(0, meta.end)
  const pageBytes = first.readUInt32LE(meta.pageBytes)
  const readPage = async (id: number) => {
    const bytes = await read(id * pageBytes, pageBytes)
    if (seen.has(id) || numberAt(bytes, 0) !== id) throw new Error(`its page ${id} is damaged`)
    seen.add(id)
    const overflow = bytes.readUInt32LE(page.overflow)
    return overflow === 0 ? bytes : read(id * pageBytes, (1 + overflow) * pageBytes)
  }
  const walk = async (node: Buffer, visit: Visit): Promise<void> => {
    const flags = node.readUInt16LE(page.flags)
    if (flags !== branchFlag && flags !== leafFlag) throw new Error("a page is damaged")
    for (let index = 0; index < node.readUInt16LE(page.count); index++) {
      const element = node.subarray(page.body + index * elementBytes)
      if (flags === leafFlag) visit(...entryOf(element))
      else await walk(await readPage(numberAt(element, 8)), visit)
    }
  }
  const second = await read(pageBytes, meta.end)
  const latest = numberAt(first, meta.transaction) > numberAt(second, meta.transaction) ? first : second
  const buckets = new Map<string, Buffer>()
  await walk(await readPage(numberAt(latest, meta.root)), (key, value) => buckets.set(String(key), value))
  const bucket = buckets.get(name)
  if (bucket === undefined) throw new Error("it is not a database of etcd")
  // A small bucket has no page of its own.
  const root = numberAt(bucket, 0)
  await walk(root === 0 ? bucket.subarray(bucketBytes) : await readPage(root), visitEntry)
}

const entryOf = (element: Buffer): Parameters<Visit> => {
  const keyAt = element.readUInt32LE(4)
  const valueAt = keyAt + element.readUInt32LE(8)
  return [element.subarray(keyAt, valueAt), element.subarray(valueAt, valueAt + element.readUInt32LE(12))]
}
