/** The caller's end of a connection to one owner. Calls wait here while it opens, and while the owner reads too slowly. */
import type { Duplex } from "node:stream"

import type { Clock } from "effect"

import { type Attempt, type NoAnswer, ownerChanged, type Reply, type Send } from "./Attempt.ts"
import type { Peer } from "./Channel.ts"
import { type FramedStream, makeFramedStream } from "./framedStream.ts"
import type { Frame } from "./frames.ts"
import { Slab } from "./Slab.ts"

/** A connection to one owner. */
export interface OutboundConnection {
  readonly send: Send
  /** Takes back those of the calls that have not been written which `isStale` names. */
  readonly recall: (isStale: (attempt: Attempt) => boolean) => void
  /** Whether new calls may use it. */
  readonly isUsable: () => boolean
  /** Starts sending on the stream. */
  readonly open: (stream: Duplex) => void
  /** Takes no more calls. Those that wait get this reply, and the stream is closed after the last reply to the others. */
  readonly retire: (reply?: NoAnswer) => void
  /** Closes the stream at once. */
  readonly destroy: () => void
}

interface Open {
  readonly attempt: Attempt
  readonly onReply: (reply: Reply) => void
  /** Given when it is written. Modulo `slotsMax`, it is its slot. */
  id: number
  /** The caller's end, once a channel is open. */
  peer: Peer | undefined
}

interface Connection {
  /** Calls that have not been written, in order. */
  readonly waiting: Set<Open>
  /** Calls that have been written and have no reply yet. */
  readonly sent: Slab<Open>
  /**
   * How many calls were cancelled. It is part of every later id, so that a late reply fits no other call in the same
   * slot.
   */
  cancelled: number
  stream: FramedStream | undefined
  /**
   * Whether the owner's first frame has arrived. Until then, the owner's end may be in the handshake, where a stop
   * closes it without a goodbye.
   */
  isGreeted: boolean
  isRetired: boolean
}

/** Their product is a safe integer. */
const slotsMax = 2 ** 22
const cancelledMax = 2 ** 30

const closed: NoAnswer = { _tag: "Retry", code: "unreachable", detail: "the owner closed the connection" }

/** A connection that is not open yet. It breaks when the owner has sent nothing for `idleTimeoutMillis`. */
export const makeOutboundConnection = (timing: {
  readonly clock: Clock.Clock
  readonly idleTimeoutMillis: number
}): OutboundConnection => {
  const connection: Connection = {
    waiting: new Set(),
    sent: new Slab(),
    cancelled: 0,
    stream: undefined,
    isGreeted: false,
    isRetired: false
  }
  const { sent, waiting } = connection
  return {
    send: (attempt, onReply) => {
      const open: Open = { attempt, onReply, id: 0, peer: undefined }
      if (waiting.size === 0 && canWrite(connection)) write(connection, open)
      else waiting.add(open)
      return () => {
        if (waiting.delete(open)) return true
        if (sent.delete(open.id % slotsMax, open)) {
          connection.cancelled = (connection.cancelled + 1) % cancelledMax
          connection.stream?.send({ _tag: "Cancel", id: open.id })
        }
        endWhenDone(connection)
        return false
      }
    },
    recall: (isStale) => {
      for (const open of waiting) if (isStale(open.attempt) && waiting.delete(open)) open.onReply(ownerChanged)
    },
    isUsable: () => !connection.isRetired,
    open: (stream) => {
      connection.stream = makeFramedStream(stream, timing, {
        onFrame: (frame) => receive(connection, frame),
        onDrain: () => writeWaiting(connection),
        onClose: (cause) => {
          const detail = `the connection to the owner broke during the call: ${cause}`
          retire(connection)
          replyToSent(connection, { _tag: "Unknown", code: "ownerLost", detail, isAbrupt: true })
        }
      })
      endWhenDone(connection)
    },
    retire: (reply) => retire(connection, reply),
    destroy: () => connection.stream?.destroy()
  }
}

const canWrite = ({ isGreeted, stream }: Connection): boolean => isGreeted && stream?.isBackedUp() === false

const write = ({ cancelled, sent, stream }: Connection, open: Open): void => {
  const { attempt } = open
  open.id = cancelled * slotsMax + sent.add(open)
  stream?.send({ _tag: "Call", id: open.id, attempt, kind: attempt.channel?.kind })
}

const findSent = ({ sent }: Connection, id: number): Open | undefined => {
  const open = sent.get(id % slotsMax)
  return open?.id === id ? open : undefined
}

const openChannel = (connection: Connection, id: number): void => {
  const open = findSent(connection, id)
  const owner = connection.stream?.peerOf(id, () => findSent(connection, id) === open)
  if (open !== undefined && owner !== undefined) open.peer = open.attempt.channel?.open(owner)
}

const writeWaiting = (connection: Connection): void => {
  for (const open of connection.waiting) {
    if (!canWrite(connection)) return
    connection.waiting.delete(open)
    write(connection, open)
  }
}

const receive = (connection: Connection, frame: Frame): void => {
  if (!connection.isGreeted) {
    connection.isGreeted = true
    connection.stream?.send({ _tag: "Hello" })
    writeWaiting(connection)
  }
  if (frame._tag === "Reply") return reply(connection, frame.id, frame.reply)
  if (frame._tag === "Message") return findSent(connection, frame.id)?.peer?.receive(frame.message)
  if (frame._tag === "Opened") return openChannel(connection, frame.id)
  if (frame._tag === "Reconnect") {
    retire(connection)
    reply(connection, frame.id, closed)
  } else if (frame._tag === "Goodbye") {
    retire(connection)
    replyToSent(connection, closed)
  }
}

const reply = (connection: Connection, id: number, reply: Reply): void => {
  const open = findSent(connection, id)
  if (open === undefined) return
  connection.sent.delete(id % slotsMax, open)
  open.onReply(reply)
  endWhenDone(connection)
}

const replyToSent = (connection: Connection, noAnswer: NoAnswer): void => {
  for (const { id } of connection.sent.values()) reply(connection, id, noAnswer)
}

const retire = (connection: Connection, reply = closed): void => {
  connection.isRetired = true
  const waiting = [...connection.waiting]
  connection.waiting.clear()
  for (const { onReply } of waiting) onReply(reply)
  endWhenDone(connection)
}

const endWhenDone = ({ isRetired, sent, stream }: Connection): void => {
  if (isRetired && sent.size === 0) stream?.end()
}
