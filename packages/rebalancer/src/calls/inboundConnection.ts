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
  const open = new Map<number, Withdraw>()
  // A caller that doesn't read its answers gets no further ones made.
  const queue = makeCallQueue(deliver, () => stream.isBackedUp())
  let isLeaving = false

  const call = (id: number, attempt: Attempt): void => {
    if (!admits(attempt)) return stream.send({ _tag: "Reconnect", id })
    const withdraw = queue.send(attempt, (reply) => {
      open.delete(id)
      stream.send({ _tag: "Reply", id, reply })
    })
    open.set(id, withdraw)
  }

  const withdrawAll = (): void => {
    isLeaving = true
    for (const [id, withdraw] of open) if (!withdraw()) stream.send({ _tag: "Reply", id, reply: stopped })
    open.clear()
  }

  const stream = makeFramedStream(
    duplex,
    { clock, silenceMillis },
    {
      onFrame: (frame) => {
        if (frame._tag === "Call" && !isLeaving) call(frame.id, frame.attempt)
        if (frame._tag !== "Cancel") return
        open.get(frame.id)?.()
        open.delete(frame.id)
      },
      onDrain: queue.resume,
      onClose: () => {
        withdrawAll()
        onClose()
      }
    }
  )
  return {
    sayGoodbye: () => {
      withdrawAll()
      stream.send({ _tag: "Goodbye" })
      stream.end()
    },
    destroy: stream.destroy
  }
}
