/** Reads the only file of a zip archive, such as a compressed snapshot of k3s. */
import { createReadStream } from "node:fs"
import { stat } from "node:fs/promises"
import { buffer } from "node:stream/consumers"
import { crc32 } from "node:zlib"

import { type Entry, fromRandomAccessReaderPromise, RandomAccessReader } from "yauzl"

/** The archive is intact, but is not one that we read. */
export class UnsupportedArchive extends Error {
  constructor(problem: string) {
    super(`${problem}; unpack it, and give the backup that it holds`)
  }
}

class FileReader extends RandomAccessReader {
  readonly #file: string

  constructor(file: string) {
    super()
    this.#file = file
  }

  override _readStreamForRange(start: number, end: number) {
    return createReadStream(this.#file, { start, end: end - 1 })
  }
}

/** Where the last record and its comment end. yauzl refuses further bytes, such as the padding to a whole block. */
const unpaddedSize = async (file: string): Promise<number> => {
  const start = Math.max(0, (await stat(file)).size - 2 ** 17)
  const tail = await buffer(createReadStream(file, { start }))
  const record = tail.lastIndexOf("504b0506", "hex")
  return start + (record < 0 ? tail.length : record + 22 + tail.readUInt16LE(record + 20))
}

/** Fails if the archive is damaged. */
export async function* unzip(file: string): AsyncIterable<Uint8Array> {
  // Names stay undecoded, because yauzl would refuse one such as `../backup.db`. We write no file under that name.
  const zip = await fromRandomAccessReaderPromise(new FileReader(file), await unpaddedSize(file), {
    autoClose: false,
    decodeStrings: false
  })
  try {
    const files: Array<Entry> = []
    for await (const entry of zip.eachEntry())
      if (!/\/$|^__MACOSX\/|\.DS_Store$/.test(String(entry.fileNameRaw))) files.push(entry)
    const [entry] = files
    if (entry === undefined || files.length > 1)
      throw new UnsupportedArchive(`the zip file holds ${files.length} files`)
    if (!entry.canDecodeFileData())
      throw new UnsupportedArchive("the zip file uses encryption or another method than deflate")
    const content: AsyncIterable<Uint8Array> = await zip.openReadStreamPromise(entry)
    let sum = 0
    for await (const chunk of content) {
      sum = crc32(chunk, sum)
      yield chunk
    }
    if (sum !== entry.crc32) throw new Error("the checksum does not match")
  } finally {
    zip.close()
  }
}
