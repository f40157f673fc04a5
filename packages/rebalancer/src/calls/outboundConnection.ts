/** The caller's end of a connection to one owner. Calls wait here while it opens, and while the owner reads too slowly. */
import type { Duplex } from "node:stream"

import type { Clock } from "effect"

import type { Attempt, NoAnswer, Reply, Send } from "./Attempt.ts"
import { type FramedStream, makeFramedStream } from "./framedStream.ts"
import type { Frame } from "./frames.ts"

/** A connection to one owner. */
export interface OutboundConnection {
  readonly send: Send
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
}

interface Connection {
  /** Calls that have not been written, in order. */
  readonly waiting: Map<number, Open>
  /** Calls that have been written and have no reply yet. */
  readonly sent: Map<number, Open>
  stream: FramedStream | undefined
  isRetired: boolean
}

const closed: NoAnswer = { _tag: "Retry", code: "unreachable", detail: "the owner closed the connection" }

/** A connection that is not open yet. It breaks when the owner has been silent for `silenceMillis`. */
export const makeOutboundConnection = (timing: {
  readonly clock: Clock.Clock
  readonly silenceMillis: number
}): OutboundConnection => {
  const connection: Connection = { waiting: new Map(), sent: new Map(), stream: undefined, isRetired: false }
  const { sent, waiting } = connection
  let lastId = 0
  return {
    send: (attempt, onReply) => {
      const id = ++lastId
      waiting.set(id, { attempt, onReply })
      writeWaiting(connection)
      return () => {
        if (waiting.delete(id)) return true
        if (sent.delete(id)) connection.stream?.send({ _tag: "Cancel", id })
        endWhenDone(connection)
        return false
      }
    },
    isUsable: () => !connection.isRetired,
    open: (stream) => {
      connection.stream = makeFramedStream(stream, timing, {
        onFrame: (frame) => receive(connection, frame),
        onDrain: () => writeWaiting(connection),
        onClose: (cause) => {
          const detail = `the connection to the owner broke during the call: ${cause}`
          retire(connection)
          replyToAll(sent, { _tag: "Unknown", code: "ownerLost", detail })
        }
      })
      writeWaiting(connection)
      endWhenDone(connection)
    },
    retire: (reply) => retire(connection, reply),
    destroy: () => connection.stream?.destroy()
  }
}

const writeWaiting = ({ sent, stream, waiting }: Connection): void => {
  if (stream === undefined) return
  for (const [id, open] of waiting) {
    if (stream.isBackedUp()) return
    waiting.delete(id)
    sent.set(id, open)
    stream.send({ _tag: "Call", id, attempt: open.attempt })
  }
}

const receive = (connection: Connection, frame: Frame): void => {
  if (frame._tag === "Reply") return reply(connection, frame.id, frame.reply)
  if (frame._tag === "Reconnect") {
    retire(connection)
    reply(connection, frame.id, closed)
  } else if (frame._tag === "Goodbye") {
    retire(connection)
    replyToAll(connection.sent, closed)
    endWhenDone(connection)
  }
}

const reply = (connection: Connection, id: number, reply: Reply): void => {
  const open = connection.sent.get(id)
  connection.sent.delete(id)
  open?.onReply(reply)
  endWhenDone(connection)
}

const replyToAll = (calls: Map<number, Open>, reply: NoAnswer): void => {
  const all = [...calls.values()]
  calls.clear()
  for (const { onReply } of all) onReply(reply)
}

const retire = (connection: Connection, reply = closed): void => {
  connection.isRetired = true
  replyToAll(connection.waiting, reply)
  endWhenDone(connection)
}

const endWhenDone = ({ isRetired, sent, stream }: Connection): void => {
  if (isRetired && sent.size === 0) stream?.end()
}
