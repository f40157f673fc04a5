/** One process of an engine, on one of the hosts that `Site` makes. */
import { mkdirSync } from "node:fs"
import { join } from "node:path"

import { EngineProcess } from "@coterie/tools-engines"

/** A machine. */
export interface Host {
  readonly ip: string
  readonly name: string
  readonly zone: string
}

/** HOST:PORT, with brackets around an IPv6 address. */
const addressOf = (host: string, port: number): string => (host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`)

/** It has no command at first. */
export class Node {
  readonly name: string
  readonly host: Host
  /** The host's name or its IP address, as configurations spell it. */
  readonly advertised: string
  /** For clients. The next nine ports are its own too. */
  readonly port: number
  /** Its data directory. */
  readonly data: string
  command: readonly [string, ...ReadonlyArray<string>] = ["false"]
  /** Whether `decommission` has taken it out. */
  isRemoved = false
  readonly #logPath: string
  #process: EngineProcess | undefined

  constructor(index: number, host: Host, isNamed: boolean, folder: string) {
    this.name = `n${index + 1}`
    this.host = host
    this.advertised = isNamed ? host.name : host.ip
    this.port = 7010 + 10 * index
    this.data = join(folder, "data", this.name)
    this.#logPath = join(folder, `${this.name}.log`)
    mkdirSync(this.data, { mode: 0o700 })
  }

  /** `undefined` while it is stopped. */
  get pid(): number | undefined {
    return this.#process?.pid
  }

  /** The address that others use for its port, or for one of the following ports. */
  address(offset = 0): string {
    return addressOf(this.advertised, this.port + offset)
  }

  /** The address at which it listens. */
  listener(offset = 0): string {
    return addressOf(this.host.ip, this.port + offset)
  }

  /** Whether the word is its name, or its address in any spelling. */
  isCalled(word: string): boolean {
    const { ip, name } = this.host
    return [this.name, this.listener(), `${ip}:${this.port}`, `${name}:${this.port}`].includes(word)
  }

  /** Does nothing if it runs. Does not wait until it serves. */
  start(): void {
    if (this.pid !== undefined) return
    this.#process = new EngineProcess({ id: this.name, command: this.command, logPath: this.#logPath })
    this.#process.start()
  }

  /** Stops it as systemd does. */
  async stop(): Promise<void> {
    await this.#process?.stop(90_000)
  }
}
