/**
 * A call that stays open, and carries messages both ways until its reply. Streams and forwarded connections are
 * channels.
 *
 * Each end sends only as much as the other has given it credit for. So a slow reader holds up its own channel alone,
 * and the connection between the two processes is always read.
 */
import { untilNextTurn } from "./turnTimer.ts"
import type { Encoded } from "./values.ts"

export type ChannelKind = "stream" | "connection"

/** What a stream or a connection says to its other end. */
export type Payload =
  /** An item of a stream, or bytes of a connection. */
  | { readonly _tag: "Data"; readonly value: Encoded }
  /** Where a stream that resumes began. */
  | { readonly _tag: "Position"; readonly value: Encoded }
  /** This end sends nothing more. */
  | { readonly _tag: "End" }

export type ChannelMessage = Payload | { readonly _tag: "Credit"; readonly bytes: number }

/** The other end of a channel, in this process or behind a connection. */
export interface Peer {
  readonly receive: (message: ChannelMessage) => void
  /** While the connection has a backlog: a promise of its end. */
  readonly backlog?: () => Promise<void> | undefined
}

/** The part of an attempt that makes it a channel. */
export interface Channel {
  readonly kind: ChannelKind
  /** The owner calls it at most once, when it has taken the attempt. Gives the caller's end. */
  readonly open: (owner: Peer) => Peer
}

/** How much one end may send ahead of its reader. The last message may exceed it. */
const windowBytes = 64 * 1024

/** Small values cost memory too. */
const costOf = (value: Encoded): number => value.length + 64

export class ChannelEnd implements Peer {
  /** Set when the channel opens. */
  peer: Peer | undefined
  readonly #onPayload: (payload: Payload) => void
  #credit = windowBytes
  #credited: PromiseWithResolvers<void> | undefined
  /** What has been read since the last credit was given. */
  #readBytes = 0

  constructor(onPayload: (payload: Payload) => void) {
    this.#onPayload = onPayload
  }

  receive(message: ChannelMessage): void {
    if (message._tag !== "Credit") return this.#onPayload(message)
    this.#credit += message.bytes
    this.#credited?.resolve()
    this.#credited = undefined
  }

  /**
   * Undefined when data may be sent now. Else wait for the promise, and ask again. It stays pending if the channel
   * closes.
   */
  untilRoom(): Promise<void> | undefined {
    if (this.#credit <= 0) return (this.#credited ??= Promise.withResolvers()).promise
    return this.peer?.backlog?.() ?? untilNextTurn()
  }

  send(payload: Payload): void {
    if (payload._tag === "Data") this.#credit -= costOf(payload.value)
    this.peer?.receive(payload)
  }

  /** Says that the reader has taken this data, so that the other end may send more. */
  markRead(value: Encoded): void {
    this.#readBytes += costOf(value)
    if (this.#readBytes >= windowBytes / 2) this.giveCredit()
  }

  /** Gives credit now for all that has been read, which also shows that the reader is still there. */
  giveCredit(): void {
    const bytes = this.#readBytes
    if (bytes === 0) return
    this.#readBytes = 0
    this.peer?.receive({ _tag: "Credit", bytes })
  }
}
