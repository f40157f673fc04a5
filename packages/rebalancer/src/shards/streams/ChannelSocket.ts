/** A channel as a stream of bytes, so that Node's HTTP client and server, and libraries of WebSockets, run over it. */
import { nextTick } from "node:process"
import { Duplex } from "node:stream"

import { ChannelEnd, type Payload } from "../calls/Channel.ts"

/** Large writes are cut to this size, so that calls get their turn in between. */
const sliceBytes = 32 * 1024

/** One end of a forwarded connection. */
export class ChannelSocket extends Duplex {
  /** As in `net.Socket`. */
  bytesRead = 0
  /** As in `net.Socket`. */
  bytesWritten = 0
  #hasPeerEnded = false
  #isChannelClosed = false
  /** Data that has arrived while the reader was not ready. */
  #unread: Array<Uint8Array> = []
  /** The callback of the write that is waiting for room. */
  #onSent: (() => void) | undefined

  /** Listeners run in a tick of their own: one that throws must not break the connection that all channels share. */
  readonly channel: ChannelEnd = new ChannelEnd((payload) => nextTick(() => this.#receive(payload)))

  constructor() {
    super()
    // An error is followed by `close`; without a listener it would end the process.
    this.on("error", () => undefined)
  }

  /** Says that the other end is gone. What has arrived can still be read, and what is written is discarded. */
  closeChannel(): void {
    this.#isChannelClosed = true
    this.channel.receive({ _tag: "End" })
    nextTick(() => this.#endWrite())
  }

  /** Called before bytes are passed on, in either direction. It may destroy the socket. */
  protected onTraffic(_direction: "in" | "out"): void {}

  #receive(payload: Payload): void {
    if (this.#hasPeerEnded || this.destroyed) return
    if (payload._tag === "End") {
      this.#hasPeerEnded = true
      this.push(null)
      // As in `net.Socket`, `end` is emitted even if nobody reads.
      this.read(0)
    } else if (typeof payload.value === "string") this.destroy()
    else this.#receiveBytes(payload.value)
  }

  #receiveBytes(bytes: Uint8Array): void {
    this.onTraffic("in")
    if (this.destroyed) return
    this.bytesRead += bytes.length
    if (this.push(bytes)) this.channel.markRead(bytes)
    else this.#unread.push(bytes)
  }

  override _read(): void {
    for (const value of this.#unread.splice(0)) this.channel.markRead(value)
  }

  override _writev(chunks: Array<{ chunk: Buffer }>, callback: () => void): void {
    // A copy: the writer may use its buffers again before the connection has sent them.
    const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk))
    this.bytesWritten += bytes.length
    this.#onSent = callback
    this.#send(bytes)
  }

  #send(bytes: Buffer): void {
    for (let start = 0; start < bytes.length && !this.#isChannelClosed; start += sliceBytes) {
      const room = this.channel.untilRoom()
      if (room !== undefined) return void room.then(() => this.#send(bytes.subarray(start)))
      this.onTraffic("out")
      this.channel.send({ _tag: "Data", value: bytes.subarray(start, start + sliceBytes) })
    }
    this.#endWrite()
  }

  #endWrite(): void {
    const onSent = this.#onSent
    this.#onSent = undefined
    onSent?.()
  }

  override _final(callback: () => void): void {
    this.channel.send({ _tag: "End" })
    callback()
  }

  override _destroy(error: Error | null, callback: (error: Error | null) => void): void {
    this.#isChannelClosed = true
    if (this.#onSent !== undefined) nextTick(() => this.#endWrite())
    callback(error)
  }

  /** As in `net.Socket`: closes once all is written. */
  destroySoon(): void {
    this.end(() => this.destroy())
  }
}
