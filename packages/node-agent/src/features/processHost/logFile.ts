/** A replica's log. The process appends to the file itself, so that it needs no pipe to the agent. */
import { createReadStream, createWriteStream } from "node:fs"
import { stat, truncate } from "node:fs/promises"
import { text } from "node:stream/consumers"
import { pipeline } from "node:stream/promises"

import { Effect } from "effect"

import { type ReplicaFailure, tryTo } from "../../hosting/replicaFailure.ts"
import { ifMissing } from "../../system/attempt.ts"

const logBytesMax = 8 * 2 ** 20

export const logSize = (log: string): Effect.Effect<number, ReplicaFailure> =>
  tryTo(`read ${log}`, () => stat(log).then(({ size }) => size, ifMissing(0)))

/**
 * Moves the end of a log that has grown too large to `log.1`. It empties the log even if the disk has no room for that
 * copy.
 */
export const boundLog = Effect.fnUntraced(function* (log: string) {
  const size = yield* logSize(log)
  if (size <= logBytesMax) return
  const end = () => createReadStream(log, { start: size - logBytesMax, end: size - 1 })
  yield* tryTo(`rotate ${log}`, async () => {
    try {
      await pipeline(end(), createWriteStream(`${log}.1`, { mode: 0o600 }))
    } finally {
      await truncate(log)
    }
  })
})

/** At most the last 16 KiB that were written after `offset`. */
export const logSince = Effect.fnUntraced(function* (log: string, offset: number) {
  const start = Math.max(offset, (yield* logSize(log)) - 16 * 1024)
  return yield* tryTo(`read ${log}`, () => text(createReadStream(log, { start })))
})
