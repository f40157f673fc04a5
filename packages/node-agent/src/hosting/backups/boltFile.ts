/** Reads the bbolt file that holds etcd's database. The offsets are those of bbolt's `page.go`. */
import type { FileHandle } from "node:fs/promises"

export const page = { flags: 8, count: 10, overflow: 12, body: 16 }

export const meta = { magic: 16, pageBytes: 24, root: 32, pages: 56, transaction: 64, checksum: 72, end: 80 }

const branchFlag = 1
export const leafFlag = 2
export const elementBytes = 16
const bucketBytes = 16

/** `pageId` is that of the page with the entry. The value's `byteOffset` is its offset there. */
type Visit = (key: Buffer, value: Buffer, pageId: number) => void

/** Judges a file by its first bytes. */
export const isBolt = (head: Buffer): boolean =>
  head.length >= meta.end && head.readUInt32LE(meta.magic) === 0xed0c_daed

export const numberAt = (bytes: Buffer, at: number): number => Number(bytes.readBigUInt64LE(at))

/** Each bucket can be walked once. Rejects if the database is damaged. */
export const readBolt = async (file: FileHandle) => {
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
  const walk = async (node: Buffer, visit: Visit, isLastOnly = false): Promise<void> => {
    const flags = node.readUInt16LE(page.flags)
    if (flags !== branchFlag && flags !== leafFlag) throw new Error("a page is damaged")
    const count = node.readUInt16LE(page.count)
    for (let index = isLastOnly ? Math.max(0, count - 1) : 0; index < count; index++) {
      const element = node.subarray(page.body + index * elementBytes)
      if (flags === leafFlag) visit(...entryOf(element), numberAt(node, 0))
      else await walk(await readPage(numberAt(element, 8)), visit, isLastOnly)
    }
  }
  const second = await read(pageBytes, meta.end)
  const latest = numberAt(first, meta.transaction) > numberAt(second, meta.transaction) ? first : second
  const buckets = new Map<string, { readonly header: Buffer; readonly at: number }>()
  await walk(await readPage(numberAt(latest, meta.root)), (key, header, pageId) =>
    buckets.set(String(key), { header, at: pageId * pageBytes + header.byteOffset })
  )
  const bucket = (name: string) => {
    const found = buckets.get(name)
    if (found === undefined) throw new Error("it is not a database of etcd")
    return found
  }
  return {
    pageBytes,
    /** The meta page of the last transaction. */
    latest,
    /** Where in the file a top-level bucket has the id of its root page. */
    rootAt: (name: string) => bucket(name).at,
    /** Visits the entries of a top-level bucket in order, or only its last one. */
    walkBucket: async (name: string, visit: Visit, { isLastOnly = false } = {}) => {
      const { header } = bucket(name)
      // A small bucket has no page of its own.
      const root = numberAt(header, 0)
      await walk(root === 0 ? header.subarray(bucketBytes) : await readPage(root), visit, isLastOnly)
    }
  }
}

const entryOf = (element: Buffer): readonly [key: Buffer, value: Buffer] => {
  const keyAt = element.readUInt32LE(4)
  const valueAt = keyAt + element.readUInt32LE(8)
  return [element.subarray(keyAt, valueAt), element.subarray(valueAt, valueAt + element.readUInt32LE(12))]
}
