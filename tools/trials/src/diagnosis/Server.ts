/**
 * One member of the cluster, with its own user id, ports and disk, so that each can fail alone. It changes routing
 * rules and mounts, so it belongs in the namespaces that `runSeeds` makes.
 */
import { execFileSync } from "node:child_process"
import { mkdirSync, statfsSync } from "node:fs"
import { join } from "node:path"

import { EngineProcess, type TlsFiles } from "@coterie/tools-engines"

/** The password of Coterie's user, and of NATS's system user. */
export const password = "trial-password"

/** How a server is started. A fault changes some of it. */
export interface Setup {
  /** A stranger has another name, no data and no peers. */
  readonly isStranger: boolean
  readonly name: string
  readonly data: string
  /** The port for clients that it listens on. It always announces `Server.port`. */
  readonly port: number
  /** The host that it announces to clients. */
  readonly announcedHost: string
  readonly tls: TlsFiles | undefined
  readonly password: string
  /** Of NATS. */
  readonly hasJetStream: boolean
  /** Of etcd and rqlite. They overrule the usual ones. */
  readonly flags?: ReadonlyArray<string>
}

/** What a server is made of. */
export interface ServerParts {
  readonly index: number
  readonly host: string
  readonly zone: string
  readonly folder: string
  readonly tls: TlsFiles | undefined
  readonly command: (server: Server, setup: Setup) => ReadonlyArray<string>
}

const diskSize = "size=1g"

/** A member. It is not running at first. */
export class Server {
  readonly name: string
  readonly host: string
  readonly zone: string
  /** For clients. The next nine ports are its own too. The number is also its user id. */
  readonly port: number
  readonly peerPort: number
  readonly address: string
  readonly tls: TlsFiles | undefined
  /** What the engine and Coterie call it: its addresses and ids. */
  readonly aliases: Array<string>
  readonly #parts: ServerParts
  readonly #disk: string
  #process: EngineProcess | undefined

  constructor(parts: ServerParts) {
    this.name = `n${parts.index + 1}`
    this.host = parts.host
    this.zone = parts.zone
    this.port = 7010 + 10 * parts.index
    this.peerPort = this.port + 1
    this.address = `${this.host}:${this.port}`
    this.tls = parts.tls
    this.aliases = [this.address, `${this.host}:${this.peerPort}`]
    this.#parts = parts
    this.#disk = join(parts.folder, "data", this.name)
    mkdirSync(this.#disk, { recursive: true })
    execFileSync("mount", ["-t", "tmpfs", "-o", diskSize, "tmpfs", this.#disk])
  }

  get isRunning(): boolean {
    return this.#process?.pid !== undefined
  }

  /** Kills it if it runs, and starts it. Does not wait until it serves. */
  async start(change: Partial<Setup> = {}): Promise<void> {
    await this.kill()
    const { isStranger = false } = change
    const name = isStranger ? "stranger" : this.name
    const data = join(this.#disk, name)
    mkdirSync(data, { recursive: true, mode: 0o700 })
    const { host: announcedHost, port, tls } = this
    const setup = {
      isStranger,
      name,
      data,
      port,
      announcedHost,
      tls,
      password,
      hasJetStream: true,
      ...change
    }
    // The user id only marks its packets, so it keeps root's access to files.
    const rights = ["--inh-caps=+dac_override,+fowner", "--ambient-caps=+dac_override,+fowner"]
    this.#process = new EngineProcess({
      id: this.name,
      command: ["setpriv", `--reuid=${port}`, ...rights, ...this.#parts.command(this, setup)],
      logPath: join(this.#parts.folder, `${this.name}.log`)
    })
    this.#process.start()
  }

  async kill(): Promise<void> {
    await this.#process?.kill()
  }

  /** Stops the process in its tracks. Returns the repair, as the methods below do. */
  freeze(): () => void {
    this.#process?.signal("SIGSTOP")
    return () => this.#process?.signal("SIGCONT")
  }

  /** Drops the packets between it and the other members. Clients still reach it. */
  cutFromPeers(): () => void {
    const user = `${this.port}-${this.port}`
    const ports = `${this.port}-${this.port + 9}`
    return route([
      `pref 10 uidrange ${user} dport ${ports} lookup local`,
      `pref 20 uidrange ${user} dport 7000-7099 unreachable`,
      `pref 20 uidrange 7000-7099 dport ${ports} unreachable`
    ])
  }

  /** Drops its answers at the port for clients, as a firewall does. */
  dropClients(): () => void {
    return route([`pref 20 sport ${this.port} blackhole`])
  }

  /** Shrinks its disk to the space in use. */
  fillDisk(): () => void {
    const resize = (size: string) => void execFileSync("mount", ["-o", `remount,${size}`, this.#disk])
    const { bfree, blocks, bsize } = statfsSync(this.#disk)
    // It may write a little more before the disk shrinks.
    resize(`size=${(blocks - bfree + 8) * bsize}`)
    return () => resize(diskSize)
  }
}

const route = (rules: ReadonlyArray<string>): (() => void) => {
  const apply = (verb: string) =>
    void execFileSync("ip", ["-batch", "-"], {
      input: rules.map((rule) => `rule ${verb} ${rule}\n`).join("")
    })
  apply("add")
  return () => apply("del")
}
