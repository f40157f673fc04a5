/**
 * The log in a member's data directory. A member that has started without a quorum serves no request, so only its files
 * can be asked.
 */
import { appendFile, readdir, readFile, truncate } from "node:fs/promises"
import { join } from "node:path"

import { Effect } from "effect"

import { attempt } from "../../../system/attempt.ts"
import { commitAll, emptyTail, type Entry, readRecord } from "./core/wal.ts"

export const walPath = "member/wal"

/** The last entry, and the end of the last file. */
export const readLog = Effect.fnUntraced(function* (dataDirectory: string) {
  const directory = join(dataDirectory, walPath)
  const names = yield* attempt(`read ${directory}`, () => readdir(directory))
  const newestFirst = names
    .filter((name) => name.endsWith(".wal"))
    .toSorted()
    .toReversed()
  const [newest] = newestFirst
  if (newest === undefined) return yield* Effect.fail(`${directory} has no log`)
  const tail = yield* readTail(join(directory, newest))
  let last: Entry | undefined = tail.last
  // The name of a file ends with the index of its first entry, and it may have none yet.
  const firstIndex = Number.parseInt(newest.slice(17), 16)
  for (const name of newestFirst.slice(1)) {
    if (last !== undefined && last.index >= firstIndex - 1) break
    last = (yield* readTail(join(directory, name))).last
  }
  return last === undefined
    ? yield* Effect.fail(`the log in ${directory} is empty`)
    : { file: join(directory, newest), tail, last }
})

/** So that a file of 64 MiB does not block the event loop. */
const bytesAtOnce = 256 * 1024

const readTail = Effect.fnUntraced(function* (path: string) {
  const file = yield* attempt(`read ${path}`, () => readFile(path))
  let tail = emptyTail
  let pauseAt = bytesAtOnce
  for (;;) {
    const next = readRecord(file, tail)
    if (next === "end") return tail
    if (next === "damaged") return yield* Effect.fail(`${path} is damaged at byte ${tail.offset}`)
    tail = next
    if (tail.offset < pauseAt) continue
    pauseAt = tail.offset + bytesAtOnce
    yield* Effect.yieldNow
  }
})

/**
 * Marks every entry as committed, and returns the last index. etcd acknowledges a write before its commit index or its
 * database is on disk, so after a crash only the entries themselves are complete.
 */
export const commitLog = Effect.fnUntraced(function* (dataDirectory: string) {
  const { file, last, tail } = yield* readLog(dataDirectory)
  const { frames, index } = commitAll(tail, last)
  yield* attempt(`write ${file}`, async () => {
    await truncate(file, tail.offset)
    await appendFile(file, frames)
  })
  return index
})
