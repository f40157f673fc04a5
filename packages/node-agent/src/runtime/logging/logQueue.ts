/**
 * Log lines on their way to a file, pipe or terminal. Adding a line never waits and never throws, whatever the output
 * does.
 *
 * Lines wait in a bounded queue while the output is slow. When the output fails, only audit lines wait. Audit lines are
 * dropped last.
 */
import { setTimeout as sleep } from "node:timers/promises"

/** Audit lines say who changed what. */
export type LineKind = "audit" | "other"

/** Where lines go, and who hears of losses. */
export interface LogQueueOptions {
  /** Writes the first bytes, or all, and returns how many. Fails with the code `EAGAIN` while the output is only slow. */
  readonly write: (bytes: Buffer) => Promise<number>
  readonly onDrop: (kind: LineKind) => void
  /** The output has caught up, after this many lines were dropped. */
  readonly onRecovery: (dropped: number) => void
}

/** Lines that wait for their output. */
export interface LogQueue {
  add(line: string, kind: LineKind): void
  /** Resolves when no line waits any more, or after this time. */
  flush(timeoutMillis: number): Promise<void>
}

/** About 5,000 lines. */
const queueBytesMax = 1_048_576
/** A pipe takes this much in one piece, so the lines of processes that share one don't mix. */
const batchBytesMax = 4096
const retryMillis = 100

export const makeLogQueue = ({ onDrop, onRecovery, write }: LogQueueOptions): LogQueue => {
  let dropped = 0
  const lines = makeLines((kind) => {
    dropped += 1
    onDrop(kind)
  })
  let writing: Promise<void> | undefined

  /** Returns whether the output worked. */
  const writeBatch = async (): Promise<boolean> => {
    try {
      lines.written(await write(lines.nextBatch()))
      return true
    } catch (error) {
      lines.written(0)
      if (!isSlow(error)) lines.dropOthers()
      return false
    }
  }
  const writeAll = async () => {
    let works = true
    while (!lines.isEmpty()) {
      works = await writeBatch()
      if (!works) await sleep(retryMillis, undefined, { ref: false })
    }
    writing = undefined
    if (!works || dropped === 0) return
    const count = dropped
    dropped = 0
    onRecovery(count)
  }

  return {
    add: (line, kind) => {
      lines.add(Buffer.from(line), kind)
      if (!lines.isEmpty()) writing ??= writeAll()
    },
    flush: async (timeoutMillis) => {
      const timer = new AbortController()
      await Promise.race([writing, sleep(timeoutMillis, undefined, { signal: timer.signal })])
      timer.abort()
    }
  }
}

const isSlow = (error: unknown): boolean => error instanceof Error && "code" in error && error.code === "EAGAIN"

interface Line {
  /** What is still to be written. */
  bytes: Buffer
  readonly kind: LineKind
}

/** The queue itself, oldest first. */
const makeLines = (onDrop: (kind: LineKind) => void) => {
  const lines: Array<Line> = []
  let size = 0
  /** The first lines may not be dropped: they are being written, or half of one has been. */
  let begun = 0
  let isTorn = false
  const isOverfull = () => size > queueBytesMax
  /** Drops the oldest line of this kind; false when there is none. */
  const drop = (kind: LineKind): boolean => {
    const index = lines.findIndex((line, at) => at >= begun && line.kind === kind)
    if (index === -1) return false
    size -= lines.splice(index, 1)[0]?.bytes.length ?? 0
    onDrop(kind)
    return true
  }
  return {
    isEmpty: () => lines.length === 0,
    add: (bytes: Buffer, kind: LineKind) => {
      if (bytes.length > queueBytesMax) return onDrop(kind)
      lines.push({ bytes, kind })
      size += bytes.length
      while (isOverfull()) if (!drop("other") && !drop("audit")) return
    },
    dropOthers: () => {
      while (drop("other"));
    },
    /** Whole lines, at least one. */
    nextBatch: (): Buffer => {
      let room = batchBytesMax
      const end = lines.findIndex(({ bytes }) => (room -= bytes.length) < 0)
      begun = end === -1 ? lines.length : Math.max(1, end)
      return Buffer.concat(lines.slice(0, begun).map(({ bytes }) => bytes))
    },
    written: (count: number) => {
      size -= count
      for (let left = count, [line] = lines; left > 0 && line !== undefined; [line] = lines) {
        isTorn = left < line.bytes.length
        const rest = line.bytes.subarray(left)
        left -= line.bytes.length
        if (isTorn) line.bytes = rest
        else lines.shift()
      }
      begun = isTorn ? 1 : 0
    }
  }
}
