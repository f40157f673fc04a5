/** Everything that one seed simulates. */
import { createHash } from "node:crypto"
import { inspect } from "node:util"

import { makeRandom, type Random } from "../../Random.ts"
import type { Violation } from "../promises/Violation.ts"
import { Host } from "./Host.ts"
import { Network } from "./Network.ts"
import { Process } from "./Process.ts"
import { Server } from "./Server.ts"
import { Store } from "./Store.ts"
import { Timeline } from "./Timeline.ts"

/** Machines, their processes, the network between them, and a store. */
export class World {
  readonly timeline = new Timeline()
  readonly random: Random
  readonly network: Network
  readonly hosts: Array<Host> = []
  readonly servers: Array<Server> = []
  readonly store: Store
  /** All that were ever started. */
  readonly processes: Array<Process> = []
  /** What listens where, by a text such as `udp 10.0.0.1:7946`. */
  readonly ports = new Map<string, unknown>()
  /** Broken promises that were noticed at once. */
  readonly violations: Array<Violation> = []
  /** The process whose callback ran last. */
  running: Process | undefined
  /** While this is true, the user's code may misbehave. */
  isStormy = true
  /** The true time at which the last fault ends. An orderly stop is no fault. */
  troubleUntilMillis = -Infinity
  readonly #hash = createHash("sha256")
  readonly #trace: ((line: string) => void) | undefined

  constructor(seed: number, trace?: (line: string) => void) {
    this.random = makeRandom(seed)
    this.network = new Network(this.timeline, this.random)
    this.store = new Store(this.addServer("store"))
    this.#trace = trace
  }

  /** The processes that are alive. */
  get alive(): ReadonlyArray<Process> {
    return this.processes.filter(({ isAlive }) => isAlive)
  }

  /** Of everything that was logged, with its time and step. */
  get traceHash(): string {
    return this.#hash.copy().digest("hex").slice(0, 16)
  }

  addHost(name: string): Host {
    const host = new Host(this.timeline, this.random, { name, address: `10.0.0.${this.hosts.length + 1}` })
    this.hosts.push(host)
    return host
  }

  /** Adds a server, which faults strike too. */
  addServer(name: string): Server {
    const server = new Server(this, this.addHost(name))
    this.servers.push(server)
    return server
  }

  /** Starts a process whose first callback is `main`. */
  spawn(host: Host, main: (process: Process) => void): Process {
    const count = this.processes.filter((process) => process.host === host).length
    const process = new Process(this, host, `${host.name}${count + 1}`)
    this.processes.push(process)
    this.log(process.name, "starts")
    process.post(() => main(process))
    return process
  }

  /** Adds a line to the trace. */
  log(who: string, text: string): void {
    const line = `${(this.timeline.now / 1000).toFixed(4).padStart(9)} ${who} ${text}`
    this.#hash.update(`${this.timeline.steps} ${line}`)
    this.#trace?.(line)
  }

  /** Records that a promise is broken now. */
  violate(rule: string, detail: string): void {
    this.violations.push({ rule, at: this.timeline.now, detail })
  }

  /** An exception or a rejection that nothing handles, which ends a real process. */
  uncaught(cause: unknown): void {
    if (this.running?.isAlive === false) return
    this.violate("uncaught", `${this.running?.name}: ${inspect(cause)}`)
    this.running?.end("SIGKILL")
  }
}
