/** A channel as a socket, so that Node's HTTP client and server, and libraries of WebSockets, run over it. */
import { nextTick } from "node:process"
import { Duplex } from "node:stream"

import { ChannelEnd, type Payload } from "../calls/Channel.ts"

/** Large writes are cut to this size, so that calls get their turn in between. */
const sliceBytes = 32 * 1024

/** One end of a forwarded connection. */
export class ChannelSocket extends Duplex {
  /** Whether anything has been written. */
  hasWritten = false
  #hasPeerEnded = false
  /** Data that has arrived while the reader was not ready. */
  #unread: Array<Uint8Array> = []

  /** Listeners run in a tick of their own: one that throws must not break the connection that all channels share. */
  readonly channel: ChannelEnd = new ChannelEnd((payload) => nextTick(() => this.#receive(payload)))

  readonly #mayRead: () => boolean

  /** The socket is destroyed when data arrives, unless `mayRead`. */
  constructor(mayRead: () => boolean = () => true) {
    super()
    this.#mayRead = mayRead
    // An error is followed by `close`; without a listener it would end the process.
    this.on("error", () => undefined)
  }

  #receive(payload: Payload): void {
    if (this.#hasPeerEnded || this.destroyed) return
    if (payload._tag === "End") {
      this.#hasPeerEnded = true
      this.push(null)
    } else if (typeof payload.value === "string" || !this.#mayRead()) this.destroy()
    else if (this.push(payload.value)) this.channel.markRead(payload.value)
    else this.#unread.push(payload.value)
  }

  override _read(): void {
    for (const value of this.#unread.splice(0)) this.channel.markRead(value)
  }

  override _writev(chunks: Array<{ chunk: Buffer }>, callback: () => void): void {
    this.hasWritten = true
    // A copy: the writer may use its buffers again before the connection has sent them.
    this.#send(Buffer.concat(chunks.map(({ chunk }) => chunk)), callback)
  }

  #send(bytes: Buffer, callback: () => void): void {
    for (let start = 0; start < bytes.length && !this.destroyed; start += sliceBytes) {
      const room = this.channel.untilRoom()
      if (room !== undefined) return void room.then(() => this.#send(bytes.subarray(start), callback))
      this.channel.send({ _tag: "Data", value: bytes.subarray(start, start + sliceBytes) })
    }
    callback()
  }

  override _final(callback: () => void): void {
    this.channel.send({ _tag: "End" })
    callback()
  }

  /** As in `net.Socket`: closes once all is written. */
  destroySoon(): void {
    this.end(() => this.destroy())
  }

  /** Does nothing: the process that the client is connected to has the real socket. */
  setTimeout(): this {
    return this
  }

  /** Does nothing. */
  setNoDelay(): this {
    return this
  }

  /** Does nothing. */
  setKeepAlive(): this {
    return this
  }
}
