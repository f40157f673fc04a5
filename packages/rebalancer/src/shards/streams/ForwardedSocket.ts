/** What a handler gets as `request.socket`: the members of `net.Socket` that libraries use, on a channel. */
import type { IncomingMessage } from "node:http"
import type { AddressInfo, SocketReadyState } from "node:net"
import { nextTick } from "node:process"
import { clearTimeout, setTimeout } from "node:timers"

import { ChannelSocket } from "./ChannelSocket.ts"
import type { ConnectionAnswer, ConnectionQuestion } from "./connectionMessages.ts"

/** NaN if the bytes do not begin with a status line. */
const statusOf = (bytes: Buffer): number => Number(/^HTTP\/1\.\d (\d{3})/.exec(bytes.toString("latin1", 0, 12))?.[1])

/** A status of 1xx announces the response, except for 101, which is the response. */
const isInterim = (status: number): boolean => status < 200 && status !== 101

/** How long a connection that is closing waits for the next bytes of its request's body. */
const lastBytesMillis = 5000

/** The error that Node gives when the client has gone. */
export const connectionReset = (message: string): Error => Object.assign(new Error(message), { code: "ECONNRESET" })

/** What a socket asks and tells the handler of connections. */
interface Owner {
  /** The socket is destroyed when data arrives and this is false. */
  readonly isMine: () => boolean
  /** Called when the response begins. */
  readonly onStatus: (status: number) => void
  readonly onThrown: (thrown: unknown) => void
}

/** A forwarded connection at the owner. It has the addresses of the client's own socket. */
export class ForwardedSocket extends ChannelSocket {
  /** The key that it was forwarded for. */
  readonly shardKey: string
  /** Whether the response has begun. */
  hasResponded = false
  /** How it was destroyed. */
  ending: ConnectionAnswer = null
  readonly connecting = false
  readonly pending = false
  /** The idle timeout in ms. */
  timeout: number | undefined
  readonly #client: ConnectionQuestion
  readonly #owner: Owner
  #idleTimer: NodeJS.Timeout | undefined
  /** Set when the response has ended. */
  #answered: IncomingMessage | undefined

  constructor(shardKey: string, client: ConnectionQuestion, owner: Owner) {
    super()
    Object.assign(this, client)
    this.shardKey = shardKey
    this.#client = client
    this.#owner = owner
  }

  /** Says that the listener of its request has thrown. */
  reportThrown(thrown: unknown): void {
    this.#owner.onThrown(thrown)
  }

  /** Whether the response has ended, and the body of its request is still arriving. */
  get isAwaitingBody(): boolean {
    return this.#answered?.complete === false
  }

  /** Says that this request has its response. The socket closes once the body has been read. */
  closeAfter(request: IncomingMessage): void {
    this.#answered = request
    if (request.readableEnded) return nextTick(() => this.destroy())
    request.once("end", () => this.destroy())
    // Node would let a body that is being read stop without an end or an error.
    this.once("close", () => {
      const isRead = request.listenerCount("data") + request.listenerCount("readable") > 0
      if (isRead && !request.complete) request.destroy(connectionReset("aborted"))
    })
  }

  /** Closes because the shard is leaving. */
  leave(): void {
    if (this.#answered === undefined && !this.writableEnded) this.ending = "unfinished"
    this.destroy()
  }

  /** After `Connection: close`, the handler still gets what has reached the front, as it would from a real socket. */
  override destroySoon(): void {
    if (!this.isAwaitingBody) return super.destroySoon()
    this.setTimeout(lastBytesMillis).end()
  }

  protected override onTraffic(direction: "in" | "out"): void {
    this.#idleTimer?.refresh()
    if (direction === "in" && !this.#owner.isMine()) this.destroy()
  }

  override _writev(chunks: Array<{ chunk: Buffer }>, callback: () => void): void {
    if (!this.hasResponded) this.#findResponse(chunks)
    // oxlint-disable-next-line eslint/no-underscore-dangle -- Node's name.
    super._writev(chunks, callback)
  }

  #findResponse(chunks: ReadonlyArray<{ chunk: Buffer }>): void {
    const status = chunks.map(({ chunk }) => statusOf(chunk)).find((status) => !isInterim(status))
    if (status === undefined) return
    this.hasResponded = true
    this.#owner.onStatus(status)
  }

  override _destroy(error: Error | null, callback: (error: Error | null) => void): void {
    if (this.writableLength > 0) this.ending = "cut"
    clearTimeout(this.#idleTimer)
    // oxlint-disable-next-line eslint/no-underscore-dangle -- Node's name.
    super._destroy(error, callback)
  }

  get readyState(): SocketReadyState {
    if (this.readable) return this.writable ? "open" : "readOnly"
    return this.writable ? "writeOnly" : "closed"
  }

  address(): Record<keyof AddressInfo, unknown> {
    const { localAddress, localFamily, localPort } = this.#client
    return { address: localAddress, family: localFamily, port: localPort }
  }

  /** Emits `timeout` when no byte has passed for this long; 0 turns that off. */
  setTimeout(millis: number, onTimeout?: () => void): this {
    if (this.destroyed) return this
    clearTimeout(this.#idleTimer)
    this.timeout = millis
    this.#idleTimer = millis > 0 ? setTimeout(() => this.emit("timeout"), millis).unref() : undefined
    if (onTimeout === undefined) return this
    return millis > 0 ? this.once("timeout", onTimeout) : this.off("timeout", onTimeout)
  }

  /** The client sees an ordinary close. */
  resetAndDestroy(): this {
    return this.destroy()
  }

  /** Does nothing, like the next three: the front has the real socket. */
  setNoDelay(): this {
    return this
  }

  setKeepAlive(): this {
    return this
  }

  ref(): this {
    return this
  }

  unref(): this {
    return this
  }
}
