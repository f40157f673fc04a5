/** The owner's end of a connection from one caller. */
import type { Duplex } from "node:stream"

import type { Clock } from "effect"

import type { Attempt, NoAnswer, Send, Withdraw } from "./Attempt.ts"
import { makeCallQueue } from "./callQueue.ts"
import { makeFramedStream } from "./framedStream.ts"

/** What a connection leads to. */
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

/** Generous, because a caller that only stood still would learn nothing about the calls that it writes next. */
const silenceMillis = 60_000

const stopped: NoAnswer = { _tag: "Unknown", code: "ownerLost", detail: "the owner stopped during the call" }

/** Serves the calls that come over a stream. When it closes, their handlers are aborted. */
export const serveConnection = (
  duplex: Duplex,
  { admits, clock, deliver, onClose }: InboundParts
): InboundConnection => {
  // Not a `Map`, for the reason that `Slots` gives.
  const open: Record<number, Withdraw | undefined> = {}
  // A caller that doesn't read its answers gets no further ones made.
  const queue = makeCallQueue(deliver, () => stream.isBackedUp())
  let isLeaving = false

  const call = (id: number, attempt: Attempt): void => {
    if (!admits(attempt)) return stream.send({ _tag: "Reconnect", id })
    open[id] = queue.send(attempt, (reply) => {
      delete open[id]
      stream.send({ _tag: "Reply", id, reply })
    })
  }

  /** Returns false when the handler may have run. */
  const withdraw = (id: number): boolean => {
    const isNotRun = open[id]?.() ?? true
    delete open[id]
    return isNotRun
  }

  const withdrawAll = (): void => {
    isLeaving = true
    for (const id of Object.keys(open).map(Number))
      if (!withdraw(id)) stream.send({ _tag: "Reply", id, reply: stopped })
  }

  const stream = makeFramedStream(
    duplex,
    { clock, silenceMillis },
    {
      onFrame: (frame) => {
        if (frame._tag === "Call" && !isLeaving) call(frame.id, frame.attempt)
        if (frame._tag === "Cancel") withdraw(frame.id)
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
