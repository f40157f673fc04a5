/** A machine in memory, as far as proofs of death go. `virtualWitness.ts` gives a process its view of it. */

/** A run's socket file. */
export interface VirtualSocket {
  /** The process that listens, until it dies. */
  listener: object | undefined
  renewedAtMillis: number
  wasSettled: boolean
  wasRetrying?: boolean
}

/** The socket files of one machine. Any object can stand for a process. */
export class VirtualMachine {
  readonly sockets = new Map<string, VirtualSocket>()
  /** Called whenever a process has died or a file is gone. */
  readonly watchers = new Set<() => void>()

  /** The process dies alone, so its sockets refuse connections. */
  kill(process: object): void {
    for (const socket of this.sockets.values()) if (socket.listener === process) socket.listener = undefined
    this.#notify()
  }

  remove(proof: string): void {
    if (this.sockets.delete(proof)) this.#notify()
  }

  /** All files are gone, as after a reboot. */
  clear(): void {
    this.sockets.clear()
    this.#notify()
  }

  #notify(): void {
    for (const watcher of Array.from(this.watchers)) watcher()
  }
}
