/** What operators do besides the faults: they deploy another lease, lose a state file, and restore or empty the store. */
import type { Host } from "../world/Host.ts"
import type { World } from "../world/World.ts"
import { stateFile } from "./place.ts"

/** Where the operations strike. */
interface Target {
  readonly hosts: ReadonlyArray<Host>
  readonly hasStore: boolean
  /** The shorter of the two leases. */
  readonly leaseMillis: number
  /** Whether the store is also restored while processes run. */
  readonly restoresLive: boolean
}

/** How many times longer the other lease is. */
export const longLeaseFactor = 4

/** Terms count seconds. Where they are forgotten, tokens rise only once the slowest clock has passed the last one. */
const outageMillis = 5000

/** Operates while the world is stormy. */
export class Operations {
  /** The lease of a process that starts now. */
  leaseMillis: number
  /** When the store was restored while processes ran. */
  readonly liveRestoresMillis: Array<number> = []
  readonly #world: World
  readonly #target: Target

  constructor(world: World, target: Target) {
    this.#world = world
    this.#target = target
    this.leaseMillis = target.leaseMillis * world.random.pick([1, longLeaseFactor])
    for (const host of target.hosts) host.wallAheadMillis = world.random.between(-100, 100)
    void this.#operate()
  }

  async #operate(): Promise<void> {
    const { random, timeline } = this.#world
    for (;;) {
      await timeline.sleep(random.between(2, 12) * this.#target.leaseMillis)
      if (!this.#world.isStormy) return
      if (random.chance(0.4)) await this.#deploy()
      else if (this.#target.hasStore) this.#restore()
      else this.#loseFiles()
    }
  }

  #note(what: string, millis: number): void {
    const world = this.#world
    world.log("operator", what)
    world.troubleUntilMillis = Math.max(world.troubleUntilMillis, world.timeline.now + millis)
  }

  /** Sometimes the last process to get the new lease is cut off meanwhile. */
  async #deploy(): Promise<void> {
    const { alive, network, random, timeline } = this.#world
    const short = this.#target.leaseMillis
    const order = alive.map((process) => ({ process, rank: random.next() })).toSorted((a, b) => a.rank - b.rank)
    const last = order.at(-1)?.process
    const cutMillis = random.pick([0, 1.5 * longLeaseFactor * short])
    this.leaseMillis = this.leaseMillis === short ? longLeaseFactor * short : short
    this.#note(`deploys a lease of ${this.leaseMillis} ms`, cutMillis + order.length * short)
    network.cut((from, to) => from === last?.host || to === last?.host, cutMillis)
    for (const { process } of order) {
      await timeline.sleep(random.between(0, short / 2) + (process === last ? cutMillis : 0))
      if (!process.isAlive) continue
      if (random.chance(0.5)) process.terminate()
      else process.end("SIGKILL")
    }
  }

  /** For processes that have all stopped, an emptied store is the same as one with another name. */
  #restore(): void {
    const { random, store, timeline } = this.#world
    const share = random.pick([0, random.next()])
    if (this.#target.restoresLive && random.chance(0.6)) {
      this.#note(`restores the store to ${share} while processes run`, longLeaseFactor * this.#target.leaseMillis)
      this.liveRestoresMillis.push(timeline.now)
    } else {
      this.#note(`stops all processes, and restores the store to ${share}`, outageMillis)
      this.#switchOff(this.#target.hosts, outageMillis)
    }
    store.restore(share)
  }

  /** All but one voter may lose their files at once. */
  #loseFiles(): void {
    const { network, random } = this.#world
    const { hosts, leaseMillis } = this.#target
    const spared = random.pick(hosts)
    if (spared.disk.files.get(stateFile)?.syncedText === undefined) return
    const lost = hosts.filter((host) => host !== spared && random.chance(0.7))
    const cutMillis = random.pick([0, 3 * leaseMillis])
    this.#note(`loses the state files of ${lost.map(({ name }) => name).join(", ")}`, cutMillis + 100)
    network.cut((from, to) => from === spared || to === spared, cutMillis)
    this.#switchOff(lost, 100)
    for (const host of lost) host.disk.replace(stateFile, undefined)
  }

  #switchOff(hosts: ReadonlyArray<Host>, millis: number): void {
    for (const host of hosts) host.losePower(millis)
    for (const process of this.#world.alive) if (hosts.includes(process.host)) process.end("SIGKILL")
  }
}
