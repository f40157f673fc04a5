/** `node:dgram` on the simulated network. */
import { EventEmitter } from "node:events"

import type { Process } from "../world/Process.ts"
import { bindPort, hostAt, listenerAt, systemError } from "./ports.ts"

class UdpSocket extends EventEmitter {
  readonly #process: Process
  #bound: ReturnType<typeof bindPort>

  constructor(process: Process) {
    super()
    this.#process = process
  }

  bind({ port }: { readonly port: number }, onListening: () => void): void {
    this.#bound = bindPort(this.#process, "udp", port, this)
    this.#process.post(this.#bound ? onListening : () => this.emit("error", systemError("EADDRINUSE")))
  }

  address() {
    return this.#bound?.address
  }

  send(packet: Uint8Array, port: number, address: string, onSent: (error: null) => void): void {
    const process = this.#process
    const from = this.address()
    if (from === undefined) throw systemError("ERR_SOCKET_DGRAM_NOT_RUNNING")
    const to = hostAt(process, address)
    const bytes = Buffer.from(packet)
    queueMicrotask(() => onSent(null))
    if (to === undefined || !process.isAlive) return
    process.world.network.send(process.host, to, () => {
      const target = listenerAt(process, "udp", to, port)
      if (target instanceof UdpSocket)
        target.#process.post(() => target.#bound && target.emit("message", Buffer.from(bytes), from))
    })
  }

  close(onClosed = () => {}): void {
    this.#bound?.release()
    this.#bound = undefined
    this.#process.post(onClosed)
  }
}

/** `node:dgram` of a process. */
export const dgramOf = (process: Process) => ({ createSocket: () => new UdpSocket(process) })
