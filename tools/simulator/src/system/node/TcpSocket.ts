/** One end of a TCP connection on the simulated network. Its buffers never fill. */
import { Duplex } from "node:stream"

import type { Host } from "../world/Host.ts"
import type { Handle, Process } from "../world/Process.ts"
import { hostAt, listenerAt, systemError } from "./ports.ts"

/** What listens at a TCP port: it returns its end of a new connection. */
export type Accept = () => TcpSocket

/** What `net.Socket` is to the product. */
export class TcpSocket extends Duplex implements Handle {
  readonly description = "a TCP connection"
  connecting = false
  bytesRead = 0
  timeout = 0
  remoteAddress: string | undefined
  remotePort: number | undefined
  readonly #process: Process
  #peer: TcpSocket | undefined
  #transmit: (arrive: () => void) => void = () => {}
  #hasRef = true
  #activeAtMillis = 0
  #idleTimer: object | undefined

  constructor(process: Process, allowHalfOpen = false) {
    super({ allowHalfOpen })
    this.#process = process
    process.handles.add(this)
  }

  connect(address: string, port: number): this {
    const process = this.#process
    const to = hostAt(process, address)
    this.connecting = true
    if (to === undefined) return this.destroy(systemError("EHOSTUNREACH"))
    this.#aimAt(to, port)
    this.#transmit(() => {
      const peer = (listenerAt(process, "tcp", to, port) as Accept | undefined)?.()
      if (peer === undefined) return this.#resetFrom(to, "ECONNREFUSED")
      this.#peer = peer
      peer.#peer = this
      peer.#aimAt(process.host, 61_000)
      peer.#send((own) => {
        own.connecting = false
        own.emit("connect")
      })
    })
    return this
  }

  override _read(): void {}

  override _write(chunk: Buffer, _: string, onWritten: () => void): void {
    const bytes = Buffer.from(chunk)
    this.#activeAtMillis = this.#process.host.monotonicMillis()
    this.#send((peer) => {
      peer.bytesRead += bytes.length
      peer.#activeAtMillis = peer.#process.host.monotonicMillis()
      peer.push(bytes)
    }, true)
    onWritten()
  }

  override _final(onEnded: () => void): void {
    this.#send((peer) => peer.#readEnd())
    onEnded()
  }

  override _destroy(error: Error | null, onClosed: (error: Error | null) => void): void {
    if (!this.writableFinished) this.#send((peer) => peer.#readEnd())
    this.#process.post(() => {
      this.#process.handles.delete(this)
      onClosed(error)
    })
  }

  abandon(): void {
    if (!this.destroyed) this.#transmit(() => this.#peer && this.#peer.#reset())
  }

  setTimeout(millis: number, onTimeout?: () => void): this {
    const { host } = this.#process
    const timer = {}
    this.timeout = millis
    this.#idleTimer = timer
    this.#activeAtMillis = host.monotonicMillis()
    if (onTimeout !== undefined) this[millis > 0 ? "once" : "off"]("timeout", onTimeout)
    const isWanted = () => this.#idleTimer === timer && !this.destroyed
    const check = (): void => {
      const leftMillis = this.#activeAtMillis + millis - host.monotonicMillis()
      if (leftMillis > 1) this.#process.after(leftMillis, check, isWanted)
      else if (isWanted()) this.emit("timeout")
    }
    if (millis > 0) this.#process.after(millis, check, isWanted)
    return this
  }

  setNoDelay(): this {
    return this
  }

  setKeepAlive(): this {
    return this
  }

  hasRef(): boolean {
    return this.#hasRef
  }

  ref(): this {
    this.#hasRef = true
    return this
  }

  unref(): this {
    this.#hasRef = false
    return this
  }

  #aimAt(host: Host, port: number): void {
    this.remoteAddress = host === this.#process.host ? "127.0.0.1" : host.address
    this.remotePort = port
    this.#transmit = this.#process.world.network.pipe(this.#process.host, host)
  }

  /** Data for an end that is closed resets the connection. */
  #send(receive: (peer: TcpSocket) => void, isData = false): void {
    if (!this.#process.isAlive) return
    this.#transmit(() => {
      const peer = this.#peer
      if (peer === undefined) return
      if (peer.#process.isAlive && !peer.destroyed) peer.#process.post(() => peer.destroyed || receive(peer))
      else if (isData) this.#resetFrom(peer.#process.host)
    })
  }

  #readEnd(): void {
    this.push(null)
    this.read(0)
  }

  #resetFrom(host: Host, code?: string): void {
    this.#process.world.network.pipe(host, this.#process.host)(() => this.#reset(code))
  }

  #reset(code = "ECONNRESET"): void {
    this.#process.post(() => this.destroy(systemError(code)))
  }
}
