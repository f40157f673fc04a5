/**
 * The files of one node, laid out as the host of `examples/platform.ts` keeps them. The agent's state is in the same
 * directory.
 */
import { execFile } from "node:child_process"
import fs from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"

import type { Replica } from "@coterie/rebalancer"

type Installed = Replica & { readonly command: ReadonlyArray<string> }

const read = (file: string) => JSON.parse(fs.readFileSync(file, "utf8")) as Installed

/** Change it only while the node is off, except to install a replica. */
export class Disk {
  readonly #directory: string
  /** The host counts its ports up from here. */
  readonly #base: { readonly ip: string; readonly port: number }
  /** By file. The host never changes a replica's name or addresses. */
  readonly #records = new Map<string, Replica>()

  constructor(directory: string, user: number, base: { readonly ip: string; readonly port: number }) {
    this.#directory = directory
    this.#base = base
    fs.mkdirSync(directory)
    fs.chownSync(directory, user, 0)
  }

  /** The replicas that the host has recorded. */
  get replicas(): ReadonlyArray<Replica> {
    return this.#files((name) => name.endsWith(".replica")).flatMap((file) => {
      try {
        const replica = this.#records.get(file) ?? read(file)
        this.#records.set(file, replica)
        return replica
      } catch {
        return [] // The host has just deleted it.
      }
    })
  }

  homeOf({ group, name }: Pick<Replica, "group" | "name">): string {
    return join(this.#directory, `${group}@${name}`)
  }

  hasDataOf(replica: Replica): boolean {
    return fs.existsSync(this.homeOf(replica))
  }

  /** The paths in the replica's directory that match. */
  find(replica: Replica, pattern: string): ReadonlyArray<string> {
    return fs.globSync(join(this.homeOf(replica), pattern))
  }

  /** Takes the addresses that the host would hand out next. */
  reserve(group: string, name: string): Replica {
    const ports = join(this.#directory, "ports")
    fs.appendFileSync(ports, `${group}@${name}\n`)
    const port = this.#base.port + 2 * fs.readFileSync(ports, "utf8").split("\n").length
    return {
      group,
      name,
      url: `http://${this.#base.ip}:${port}`,
      peerAddress: `${this.#base.ip}:${port + 1}`
    }
  }

  /** The replica runs from the agent's next start on. */
  install(replica: Replica, command: ReadonlyArray<string>): void {
    const file = `${this.homeOf(replica)}.replica`
    fs.writeFileSync(`${file}.new`, JSON.stringify({ ...replica, command }))
    fs.renameSync(`${file}.new`, file)
    this.#records.delete(file)
  }

  commandOf(replica: Replica): ReadonlyArray<string> {
    return read(`${this.homeOf(replica)}.replica`).command
  }

  /** Gives the replica new addresses, and does not tell its group. */
  readdress(replica: Replica): Replica {
    const moved = this.reserve(replica.group, replica.name)
    const move = (flag: string) =>
      flag.replace(new URL(replica.url).host, new URL(moved.url).host).replace(replica.peerAddress, moved.peerAddress)
    this.install(moved, this.commandOf(replica).map(move))
    return moved
  }

  /** Process ids mean nothing after a loss of power. */
  forgetProcesses(): void {
    this.#remove((name) => name.endsWith(".pid"))
  }

  /** Removes the agent's files, and leaves those of the host. */
  loseState(): void {
    this.#remove((name) => !name.includes("@") && name !== "ports")
  }

  erase(): void {
    this.#remove(() => true)
  }

  async takeImage(): Promise<void> {
    await promisify(execFile)("cp", ["-a", "--sparse=always", this.#directory, `${this.#directory}.image`])
  }

  /** Uses the image up. */
  restoreImage(): void {
    fs.rmSync(this.#directory, { recursive: true, maxRetries: 5 })
    fs.renameSync(`${this.#directory}.image`, this.#directory)
    this.#records.clear()
    this.forgetProcesses()
  }

  #files(matches: (name: string) => boolean): ReadonlyArray<string> {
    return fs.readdirSync(this.#directory).flatMap((name) => (matches(name) ? join(this.#directory, name) : []))
  }

  #remove(matches: (name: string) => boolean): void {
    for (const file of this.#files(matches)) fs.rmSync(file, { recursive: true, maxRetries: 5 })
  }
}
