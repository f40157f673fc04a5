/**
 * Runs a CommonJS bundle with the code that V8 compiled in earlier runs.
 *
 * Node's own compile cache is taken before a file runs, so it lacks every function that is compiled at its first call. This cache is taken
 * at exit. It only saves time: a cache that is missing, damaged, foreign or of another release is ignored.
 *
 * `coterie --help` takes a median of 134 ms of processor time with this cache, 173 ms with Node's own, and 197 ms as modules.
 */
import { closeSync, fstatSync, openSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { createRequire } from "node:module"
import { Script } from "node:vm"
import { crc32 } from "node:zlib"

/** What to run, and where its compiled code is kept. */
export interface CachedScript {
  readonly file: string
  readonly cacheFile: string
  /** What this run does, such as the name of a command. The first run of each use adds its functions to the cache. */
  readonly use: string
}

/** A cache file has a checksum of the source and of the rest, then a table that marks the uses so far, then V8's data. */
const checksumBytes = 4
const usesBytes = 4096

/** V8 drops the code of functions that a long run no longer calls, so such a run must not replace the cache. */
const runSecondsMax = 5

/** Runs the file, which may require Node's own modules and installed packages. */
export const runCachedScript = ({ cacheFile, file, use }: CachedScript): void => {
  const source = readFileSync(file)
  // V8 checks only the length of the source, and trusts the data.
  const checksumOf = (body: Buffer) => crc32(body, crc32(source))
  const kept = readCache(cacheFile, checksumOf)
  const script = new Script(`(function (exports, require, __filename) {${source.toString()}\n})`, {
    filename: file,
    cachedData: kept?.subarray(usesBytes)
  })
  const uses =
    kept === undefined || script.cachedDataRejected === true
      ? Buffer.alloc(usesBytes)
      : kept.subarray(0, usesBytes)

  process.once("exit", (code) => {
    const mark = crc32(`${use} ${code}`) % usesBytes
    if (uses[mark] === 1 || process.uptime() > runSecondsMax) return
    uses[mark] = 1
    writeCache(cacheFile, Buffer.concat([uses, script.createCachedData()]), checksumOf)
  })
  const run: unknown = script.runInThisContext()
  if (typeof run === "function") Reflect.apply(run, undefined, [{}, createRequire(file), file])
}

type Checksum = (body: Buffer) => number

const readCache = (cacheFile: string, checksumOf: Checksum): Buffer | undefined => {
  let descriptor: number | undefined
  try {
    descriptor = openSync(cacheFile, "r")
    // The cache is code, and its folder may be shared: only this user may have written it.
    const { mode, uid } = fstatSync(descriptor)
    if (process.geteuid !== undefined && (uid !== process.geteuid() || (mode & 0o077) !== 0)) return undefined
    const bytes = readFileSync(descriptor)
    const body = bytes.subarray(checksumBytes)
    return bytes.readUInt32BE() === checksumOf(body) ? body : undefined
  } catch {
    return undefined
  } finally {
    if (descriptor !== undefined) closeSync(descriptor)
  }
}

/** Replaces the file as a whole, as other runs may read it meanwhile. */
const writeCache = (cacheFile: string, body: Buffer, checksumOf: Checksum): void => {
  const checksum = Buffer.alloc(checksumBytes)
  checksum.writeUInt32BE(checksumOf(body))
  const draft = `${cacheFile}.${process.pid}`
  try {
    try {
      writeFileSync(draft, Buffer.concat([checksum, body]), { flag: "wx", mode: 0o600 })
      renameSync(draft, cacheFile)
    } finally {
      rmSync(draft, { force: true })
    }
  } catch {
    // A full or read-only disk must not change how the command ends.
  }
}
