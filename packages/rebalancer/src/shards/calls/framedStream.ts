/**
 * One end of a connection for calls: it sends frames in batches, reads frames, and notices when the other end stops
 * responding.
 */
import { nextTick } from "node:process"
import type { Duplex } from "node:stream"

import { makeAlarm } from "@coterie/membership/internal/alarm"
import type { Clock } from "effect"

import type { Peer } from "./Channel.ts"
import { addFrame, type Batch, type Frame, frameBytes, prefixBytes, readFrame, writeBatch } from "./frames.ts"
import { describeThrown } from "./values.ts"

/** The user of a connection. */
export interface FrameListener {
  readonly onFrame: (frame: Frame) => void
  /** All frames that arrived together have been handed over. */
  readonly onRead?: () => void
  /** `isBackedUp` may have become false. */
  readonly onDrain: () => void
  /** Called once and last, with the cause in a clause. */
  readonly onClose: (detail: string) => void
}

/** One end of a connection. */
export interface FramedStream {
  /** Writes the frame in this turn of the event loop or the next. */
  readonly send: (frame: Frame) => void
  /** Whether so much waits to be sent that more should be held back. */
  readonly isBackedUp: () => boolean
  /**
   * The other end of the channel with this id. Once it is no longer `isOpen`, messages are dropped: another call may
   * have the id.
   */
  readonly peerOf: (id: number, isOpen: () => boolean) => Peer
  /** Sends what waits, and then nothing more. The connection closes when the other end has closed it too. */
  readonly end: () => void
  readonly destroy: () => void
}

/** A batch is written early at this many frames, so that the other process can work on it while this one makes the next. */
const batchFrames = 32

const backlogBytesMax = 1024 * 1024

/** Channels stop well before calls do, so that a call waits behind little of their data. */
const channelBacklogBytesMax = 256 * 1024

/** Above any frame with a value of 16 MiB and the longest key. */
const frameBytesMax = 32 * 1024 * 1024

const pingMillis = 1000

/** Takes over a stream. It is closed when nothing has arrived for `idleTimeoutMillis`. */
export const makeFramedStream = (
  stream: Duplex,
  { clock, idleTimeoutMillis }: { readonly clock: Clock.Clock; readonly idleTimeoutMillis: number },
  listener: FrameListener
): FramedStream => {
  const writer = makeWriter(stream, listener.onDrain)
  const read = makeReader(listener.onFrame)
  let detail = "the connection was closed"
  // Counted in alarms, not read from the clock, so that a stall of this process does not count against the peer.
  let idleMillis = 0
  const alarm = makeAlarm(clock, () => {
    idleMillis += pingMillis
    if (idleMillis > idleTimeoutMillis + pingMillis)
      return void stream.destroy(new Error(`nothing arrived for ${Math.round(idleTimeoutMillis / 1000)} s`))
    if (!writer.isBackedUp()) writer.send({ _tag: "Ping" })
    alarm.setIn(pingMillis)
  })
  alarm.setIn(pingMillis)

  stream.on("data", (chunk: Buffer) => {
    idleMillis = 0
    try {
      read(chunk)
    } catch (thrown) {
      stream.destroy(new Error(`the other process sent an unreadable frame: ${describeThrown(thrown)}`))
    }
    listener.onRead?.()
  })
  stream.on("error", ({ message }) => (detail = message))
  stream.on("end", () => stream.destroy())
  stream.on("close", () => {
    alarm.clear()
    listener.onClose(detail)
  })
  return { ...writer, destroy: () => void stream.destroy() }
}

/**
 * The first frames go out when the running code and its promises have ended. Later ones gather until that write is
 * done, in the next turn at the earliest.
 */
const makeWriter = (stream: Duplex, onDrain: () => void): Omit<FramedStream, "destroy"> => {
  let batch: Batch = { parts: [], bytesMax: 0 }
  const flush = (): void => {
    if (batch.parts.length === 0) return
    const bytes = writeBatch(batch)
    batch = { parts: [], bytesMax: 0 }
    if (stream.writable) stream.write(bytes, onWritten)
  }
  const isFull = () => stream.writableLength + batch.bytesMax >= channelBacklogBytesMax
  let drained: PromiseWithResolvers<void> | undefined
  const backlog = () => (isFull() ? (drained ??= Promise.withResolvers()).promise : undefined)
  const onWritten = (): void => {
    flush()
    onDrain()
    if (isFull()) return
    drained?.resolve()
    drained = undefined
  }
  const send = (frame: Frame): void => {
    if (batch.parts.length === 0 && stream.writableLength === 0) nextTick(flush)
    addFrame(batch, frame)
    if (batch.parts.length >= 2 * batchFrames || batch.bytesMax >= backlogBytesMax) flush()
  }
  return {
    send,
    peerOf: (id, isOpen) => ({
      receive: (message) => {
        if (isOpen()) send({ _tag: "Message", id, message })
      },
      backlog
    }),
    isBackedUp: () => stream.writableLength >= backlogBytesMax,
    end: () => {
      flush()
      stream.end()
    }
  }
}

/** Cuts chunks into frames. The chunks of a large frame are joined only once, when all have arrived. */
const makeReader = (onFrame: (frame: Frame) => void): ((chunk: Buffer) => void) => {
  let chunks: Array<Buffer> = []
  let available = 0
  let needed = prefixBytes
  return (chunk) => {
    chunks.push(chunk)
    available += chunk.length
    if (available < needed) return
    const bytes = chunks.length === 1 ? chunk : Buffer.concat(chunks)
    let offset = 0
    for (;;) {
      available = bytes.length - offset
      needed = available < prefixBytes ? prefixBytes : frameBytes(bytes, offset)
      if (needed > frameBytesMax) throw new RangeError(`it has ${needed} bytes`)
      if (available < needed) break
      const frame = readFrame(bytes, offset)
      offset += needed
      if (frame !== undefined) onFrame(frame)
    }
    chunks = available === 0 ? [] : [bytes.subarray(offset)]
  }
}
