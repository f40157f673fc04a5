/**
 * Reads the only file of a zip archive, such as a compressed snapshot of k3s. The offsets are those of PKWARE's
 * APPNOTE.
 */
import { createReadStream } from "node:fs"
import { stat } from "node:fs/promises"
import { pipeline } from "node:stream"
import { buffer } from "node:stream/consumers"
import { crc32, createInflateRaw } from "node:zlib"

const remedy = "unpack it, and give the backup that it holds"

const stored = 0
const deflated = 8

/** The real value is in a ZIP64 record. */
const tooLarge = 0xffff_ffff

/** Enough for the directory of a few files, and for the archive's comment. */
const tailBytes = 2 ** 17

const entriesOf = async (file: string) => {
  const start = Math.max(0, (await stat(file)).size - tailBytes)
  const tail = await buffer(createReadStream(file, { start }))
  const end = tail.lastIndexOf("504b0506", undefined, "hex")
  if (end < 0) throw new RangeError("the directory is missing")
  const directory = tail.readUInt32LE(end + 16)
  if (directory === tooLarge || directory < start) throw new Error(`the zip file is too large; ${remedy}`)
  let rest = tail.subarray(directory - start)
  return Array.from({ length: tail.readUInt16LE(end + 10) }, () => {
    const entry = rest
    const nameEnd = 46 + rest.readUInt16LE(28)
    rest = entry.subarray(nameEnd + entry.readUInt16LE(30) + entry.readUInt16LE(32))
    return {
      name: entry.toString("utf8", 46, nameEnd),
      isEncrypted: entry.readUInt16LE(8) % 2 === 1,
      method: entry.readUInt16LE(10),
      checksum: entry.readUInt32LE(16),
      packedBytes: entry.readUInt32LE(20),
      offset: entry.readUInt32LE(42)
    }
  })
}

/** A damaged archive fails with a `RangeError`, or with zlib's error. */
export async function* unzip(file: string): AsyncIterable<Uint8Array> {
  const files = (await entriesOf(file)).filter(({ name }) => !/\/$|^__MACOSX\/|\.DS_Store$/.test(name))
  if (files[0] === undefined || files.length > 1) throw new Error(`the zip file holds ${files.length} files; ${remedy}`)
  const { checksum, isEncrypted, method, offset, packedBytes } = files[0]
  if (isEncrypted || packedBytes === tooLarge || (method !== stored && method !== deflated))
    throw new Error(`the zip file uses encryption, ZIP64 or another method than deflate; ${remedy}`)
  if (packedBytes === 0) return
  const header = await buffer(createReadStream(file, { start: offset, end: offset + 29 }))
  const start = offset + 30 + header.readUInt16LE(26) + header.readUInt16LE(28)
  const packed = createReadStream(file, { start, end: start + packedBytes - 1 })
  const content: AsyncIterable<Uint8Array> = method === stored ? packed : pipeline(packed, createInflateRaw(), () => {})
  let sum = 0
  for await (const chunk of content) {
    sum = crc32(chunk, sum)
    yield chunk
  }
  if (sum !== checksum) throw new RangeError("the checksum does not match")
}
