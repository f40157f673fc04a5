/** One stream that this node opens: says something, and hears what comes back, within a time. */
import type { Fiber } from "effect"

import type { SyncEntry } from "./core/messages.ts"
import { pushParts, type StreamMessage } from "./core/wire/streamCodec.ts"
import { openStream } from "./seal/streamSeal.ts"
import type { StreamNet } from "./streamNet.ts"
import { writeInPieces } from "./syncPieces.ts"

/** An open stream. */
export interface Talk {
  readonly say: (message: StreamMessage) => void
  /** Tells entries, of which there may be many, and then has nothing more to say or to hear. */
  readonly push: (entries: ReadonlyArray<SyncEntry>) => void
  readonly drop: () => void
  /** Gives the stream so long from now. */
  readonly allow: (millis: number) => void
}

/** A request, and the callbacks for its response. */
export interface Question {
  readonly address: string
  readonly timeoutMillis: number
  readonly first: StreamMessage
  readonly hear: (message: StreamMessage, from: string, talk: Talk) => void
  /** The stream is over before all is pushed, or before `drop`; `refusal` is the reason if either side said no. */
  readonly fail: (detail: string, refusal: string | undefined) => void
}

/** Opens a stream and sends the first message. */
export const ask = (net: StreamNet, { address, fail, first, hear, timeoutMillis }: Question): Talk => {
  const end = openStream(net.trust, net.state.self)
  const life = { isOver: false }
  let pushing: Fiber.Fiber<void> | undefined
  const close = (): boolean => {
    if (life.isOver) return false
    life.isOver = true
    limit.clear()
    pushing?.interruptUnsafe()
    return true
  }
  const breakOff = (detail: string, refusal?: string): void => {
    if (!close()) return
    stream.destroy()
    fail(`${address}: ${detail}`, refusal)
  }
  let allowedMillis = timeoutMillis
  const limit = net.alarm(() => breakOff(`no answer within ${Math.round(allowedMillis)} ms`))
  const allow = (millis: number): void => {
    allowedMillis = millis
    limit.setIn(millis)
  }
  const say = (message: StreamMessage): void => stream.write(end.seal(message))
  const talk: Talk = {
    say,
    push: (entries) => {
      allow(net.state.options.streamTimeoutMillis)
      pushing = writeInPieces(net, { end, stream, entries, partsOf: pushParts })
      pushing.addObserver(() => {
        if (close()) stream.end()
      })
    },
    drop: () => {
      if (close()) stream.destroy()
    },
    allow
  }
  allow(timeoutMillis)
  const stream = net.transport.connect(address, {
    onBytes: (bytes) => {
      const received = life.isOver || pushing !== undefined ? [] : end.receive(bytes)
      if ("_tag" in received) {
        net.countRefused(received)
        return breakOff(received.detail, received.told ?? received.reason)
      }
      const from = end.peer()?.id
      for (const message of received) if (!life.isOver && from !== undefined) hear(message, from, talk)
    },
    onClosed: (detail) => breakOff(detail)
  })
  say(first)
  return talk
}
