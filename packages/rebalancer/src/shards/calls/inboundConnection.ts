/** The owner's end of a connection from one caller. */
import type { Duplex } from "node:stream"

import type { Clock } from "effect"

import type { Attempt, NoAnswer, Reply, Send, Withdraw } from "./Attempt.ts"
import { makeCallQueue } from "./callQueue.ts"
import type { Peer } from "./Channel.ts"
import { makeFramedStream } from "./framedStream.ts"
import type { Frame } from "./frames.ts"

export interface InboundParts {
  readonly clock: Clock.Clock
  readonly deliver: Send
  /** Whether the connection is trusted with this call. */
  readonly admits: (attempt: Attempt) => boolean
  readonly onClose: () => void
}

/** A connection from one caller. */
export interface InboundConnection {
  /** Tells the caller which of its calls did not run, and asks it to close the connection. */
  readonly sayGoodbye: () => void
  readonly destroy: () => void
}

interface Open {
  readonly withdraw: Withdraw
  /** The owner's end, once a channel is open. */
  peer: Peer | undefined
}

/** By id. Not a `Map`, for the reason that `Slab` gives. */
type OpenCalls = Record<number, Open | undefined>

/** Returns false when the handler may have run. */
const withdraw = (open: OpenCalls, id: number): boolean => {
  const isNotRun = open[id]?.withdraw() ?? true
  delete open[id]
  return isNotRun
}

/** Generous, because a caller that only stood still would learn nothing about the calls that it writes next. */
const idleTimeoutMillis = 60_000

const stopped: NoAnswer = { _tag: "Unknown", code: "ownerLost", detail: "the owner stopped during the call" }

/** Serves the calls that come over a stream. When it closes, their handlers are aborted. */
export const serveConnection = (
  duplex: Duplex,
  { admits, clock, deliver, onClose }: InboundParts
): InboundConnection => {
  const open: OpenCalls = {}
  // A caller that doesn't read its answers gets no further ones made.
  const queue = makeCallQueue(deliver, () => stream.isBackedUp())
  let isLeaving = false

  const call = ({ attempt, id, kind }: Extract<Frame, { _tag: "Call" }>): void => {
    if (!admits(attempt)) return stream.send({ _tag: "Reconnect", id })
    const asked =
      kind === undefined ? attempt : { ...attempt, channel: { kind, open: (owner: Peer) => openChannel(id, owner) } }
    const onReply = (reply: Reply): void => {
      delete open[id]
      stream.send({ _tag: "Reply", id, reply })
    }
    open[id] = { withdraw: queue.send(asked, onReply), peer: undefined }
  }

  const openChannel = (id: number, owner: Peer): Peer => {
    const opened = open[id]
    if (opened !== undefined) opened.peer = owner
    stream.send({ _tag: "Opened", id })
    return stream.peerOf(id, () => open[id] === opened)
  }

  const withdrawAll = (): void => {
    isLeaving = true
    for (const id of Object.keys(open).map(Number))
      if (!withdraw(open, id)) stream.send({ _tag: "Reply", id, reply: stopped })
  }

  const stream = makeFramedStream(
    duplex,
    { clock, idleTimeoutMillis },
    {
      onFrame: (frame) => {
        if (frame._tag === "Call" && !isLeaving) call(frame)
        if (frame._tag === "Message") open[frame.id]?.peer?.receive(frame.message)
        if (frame._tag === "Cancel") withdraw(open, frame.id)
      },
      onRead: queue.startNow,
      onDrain: queue.resume,
      onClose: () => {
        withdrawAll()
        onClose()
      }
    }
  )
  stream.send({ _tag: "Hello" })
  return {
    sayGoodbye: () => {
      withdrawAll()
      stream.send({ _tag: "Goodbye" })
      stream.end()
    },
    destroy: stream.destroy
  }
}
