/** Reads a backup that is compressed. The content decides, because a file's name does not travel with it. */
import { createReadStream } from "node:fs"
import { pipeline } from "node:stream"
import { buffer } from "node:stream/consumers"
import { createGunzip } from "node:zlib"

import { UnsupportedArchive, unzip } from "./unzip.ts"

const signatures = [
  ["gzip", 0, "1f8b08"],
  ["zip", 0, "504b0304"],
  ["zstd", 0, "28b52ffd"],
  ["xz", 0, "fd377a585a00"],
  ["bzip2", 4, "314159265359"],
  ["7z", 0, "377abcaf271c"],
  ["tar", 257, "757374617200"],
  ["tar", 257, "7573746172202000"]
] as const

/** Undefined unless the file is an archive. The stream fails if the archive is damaged, or of a kind that we don't read. */
export const unpack = async (file: string): Promise<AsyncIterable<Uint8Array> | undefined> => {
  const head = await buffer(createReadStream(file, { end: 511 }))
  const [format] = signatures.find(([, at, hex]) => head.toString("hex", at).startsWith(hex)) ?? []
  return format && contentOf(file, format)
}

async function* contentOf(file: string, format: (typeof signatures)[number][0]): AsyncIterable<Uint8Array> {
  if (format !== "gzip" && format !== "zip") throw new UnsupportedArchive(`it is packed with ${format}`)
  try {
    yield* format === "zip" ? unzip(file) : pipeline(createReadStream(file), createGunzip(), () => {})
  } catch (cause) {
    // An error of a system call is about the disk, and not about the content.
    if (cause instanceof UnsupportedArchive || (cause instanceof Error && "syscall" in cause)) throw cause
    throw new Error(`the ${format} file is cut off or damaged; copy it again, or give another one`, { cause })
  }
}
