/**
 * A simulated process: an event loop that can be paused, signalled and killed, and that ends when nothing keeps it
 * alive.
 */
import { EventEmitter } from "node:events"

import type { VirtualProcess } from "@coterie/election/-/src/deaths/virtualWitness.ts"

import { makeRandom, type Random } from "../../Random.ts"
import type { Environment } from "./Environment.ts"
import type { Host } from "./Host.ts"

/** A timer, a socket or a disk operation of the product. */
export interface Handle {
  readonly description: string
  /** Whether it keeps the process alive. */
  hasRef(): boolean
  /** What the kernel does with it when the process ends. */
  abandon?(): void
}

/** `idle`: nothing kept it alive. `exit`: it called `process.exit`. */
export type Ending = "idle" | "exit" | "SIGTERM" | "SIGKILL"

/** One run of a program. */
export class Process {
  /** `b2` is the second process on the machine `b`. */
  readonly name: string
  readonly host: Host
  readonly world: Environment
  readonly random: Random
  readonly handles = new Set<Handle>()
  /** How its machine knows it. */
  readonly virtual: VirtualProcess
  /** The listeners of Node's `process`. */
  readonly events = new EventEmitter()
  /** Resolves with how the process has ended. */
  readonly ended: Promise<Ending>
  isAlive = true
  /** Its command line, after the program's name. */
  args: ReadonlyArray<string> = []
  /** What it has written to its standard output. */
  output = ""
  /** What it gave to `process.exit`. */
  exitCode: number | undefined
  /** Whether the program's `main` has settled, and so every promise that it waited for. */
  hasSettled = false
  /** How many of the user's callbacks are slow or hang at this moment. */
  lingering = 0
  /** How many callbacks its event loop has run. */
  steps = 0
  /** When it received SIGTERM, in true time and by `awakeMillis`. */
  terminated: { readonly atMillis: number; readonly awakeMillis: number } | undefined
  readonly #end: (ending: Ending) => void
  readonly #afterSteps = new Map<number, () => void>()
  #pausedUntilMillis = 0
  #pausedMillis = 0
  #backlog: Array<() => void> = []

  constructor(world: Environment, host: Host, name: string) {
    this.world = world
    this.host = host
    this.name = name
    this.virtual = {
      name: `p${++world.started}`,
      machine: host.machine,
      nowMillis: () => host.wallMillis(),
      post: (callback) => this.post(callback)
    }
    this.random = makeRandom(Math.floor(world.random.next() * 2 ** 31))
    const { promise, resolve } = Promise.withResolvers<Ending>()
    this.ended = promise
    this.#end = resolve
  }

  get isPaused(): boolean {
    return this.world.timeline.now < this.#pausedUntilMillis
  }

  /** True time without the pauses of this process; only differences mean anything. */
  get awakeMillis(): number {
    return Math.max(this.world.timeline.now, this.#pausedUntilMillis) - this.#pausedMillis
  }

  /** Runs a callback in a turn of its own, as soon as the process can. */
  post(callback: () => void): void {
    if (this.isAlive && this.#backlog.push(callback) === 1) this.#schedule()
  }

  /**
   * Posts a callback after this many ms of the machine's monotonic clock, unless it is no longer wanted. Keeps no
   * process alive.
   */
  after(millis: number, callback: () => void, isWanted = () => true): void {
    const dueMillis = this.host.monotonicMillis() + millis
    this.world.timeline.after(millis / this.host.clockRate, () => {
      if (!this.isAlive || !isWanted()) return
      const leftMillis = dueMillis - this.host.monotonicMillis()
      if (leftMillis > 0.001) this.after(Math.max(1, leftMillis), callback, isWanted)
      else this.post(callback)
    })
  }

  /** For the user's code: resolves after this many ms, or when the signal is aborted. Keeps no process alive. */
  sleep(millis: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        signal?.removeEventListener("abort", wake)
        resolve()
      }
      if (signal?.aborted === true) return resolve()
      signal?.addEventListener("abort", wake)
      if (millis < Infinity) this.after(millis, wake)
    })
  }

  /** Acts on the process right after so many more of its callbacks, so that a fault lands in the middle of what it does. */
  afterSteps(count: number, act: () => void): void {
    this.#afterSteps.set(this.steps + Math.max(1, count), act)
  }

  /** As SIGSTOP and a later SIGCONT. */
  pause(millis: number): void {
    const { now } = this.world.timeline
    this.#pausedMillis += Math.max(0, now + millis - Math.max(now, this.#pausedUntilMillis))
    this.#pausedUntilMillis = Math.max(this.#pausedUntilMillis, now + millis)
  }

  /** Sends SIGTERM, once. Its listeners run before any other callback. */
  terminate(): void {
    if (!this.isAlive || this.terminated !== undefined) return
    this.terminated = { atMillis: this.world.timeline.now, awakeMillis: this.awakeMillis }
    this.world.log(this.name, "receives SIGTERM")
    const deliver = () => this.events.emit("SIGTERM", "SIGTERM") || this.end("SIGTERM")
    if (this.#backlog.unshift(deliver) === 1) this.#schedule()
  }

  /** Ends the process at once. */
  end(ending: Ending): void {
    if (!this.isAlive) return
    this.world.log(this.name, `ends: ${ending}`)
    this.isAlive = false
    this.#backlog = []
    for (const handle of this.handles) handle.abandon?.()
    this.virtual.machine.kill(this.virtual)
    this.#end(ending)
  }

  #schedule(): void {
    const { timeline } = this.world
    timeline.after(Math.max(this.#pausedUntilMillis - timeline.now, turnMillis), () => this.#turn())
  }

  #turn(): void {
    if (this.isPaused) return this.#schedule()
    const callback = this.#backlog.shift()
    if (callback === undefined) return
    if (this.#backlog.length > 0) this.#schedule()
    this.world.running = this
    this.world.timeline.next(() => this.#afterTurn())
    try {
      callback()
    } catch (cause) {
      this.world.uncaught(cause)
    }
  }

  #afterTurn(): void {
    this.#afterSteps.get(++this.steps)?.()
    for (const handle of this.handles) if (handle.hasRef()) return
    if (this.#backlog.length === 0) this.end("idle")
  }
}

/** What a callback costs. Without a cost, a loop that waits for the clock would never end. */
const turnMillis = 0.02
