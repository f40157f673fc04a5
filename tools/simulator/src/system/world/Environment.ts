/** What surrounds a simulated process: time, chance, machines, the network, and the trace. */
import { createHash } from "node:crypto"
import { inspect } from "node:util"

import { makeRandom, type Random } from "../../Random.ts"
import type { Violation } from "../promises/Violation.ts"
import { Host } from "./Host.ts"
import { Network } from "./Network.ts"
import { Timeline } from "./Timeline.ts"

/** The part of a `World` that its processes know. */
export class Environment {
  readonly timeline = new Timeline()
  readonly seed: number
  readonly random: Random
  readonly network: Network
  readonly hosts: Array<Host> = []
  /** What listens where, by a text such as `udp 10.0.0.1:7946`. */
  readonly ports = new Map<string, unknown>()
  /** Broken promises that were noticed at once. */
  readonly violations: Array<Violation> = []
  /** The process whose callback ran last. */
  running: { readonly name: string; readonly isAlive: boolean } | undefined
  /** How many processes have started. */
  started = 0
  /** While this is true, the user's code may misbehave. */
  isStormy = true
  /** The true time at which the last fault ends. An orderly stop is no fault. */
  troubleUntilMillis = -Infinity
  readonly #hash = createHash("sha256")
  readonly #trace: ((line: string) => void) | undefined

  constructor(seed: number, trace?: (line: string) => void) {
    this.seed = seed
    this.random = makeRandom(seed)
    this.network = new Network(this.timeline, this.random)
    this.#trace = trace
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

  /** Adds a line to the trace. */
  log(who: string, text: string): void {
    const line = `${(this.timeline.now / 1000).toFixed(4).padStart(9)} ${who} ${text}`
    this.#hash.update(`${this.timeline.steps} ${line}`)
    this.#trace?.(line)
  }

  /** Records that a promise is broken now, which ends the run. */
  violate(rule: string, detail: string): void {
    this.violations.push({ rule, at: this.timeline.now, detail })
  }

  /** An exception or a rejection that nothing handles, which would end a real process. */
  uncaught(cause: unknown): void {
    if (this.running?.isAlive !== false) this.violate("uncaught", `${this.running?.name}: ${inspect(cause)}`)
  }
}
