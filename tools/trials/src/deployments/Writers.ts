/** The clients of one group. They remember every write that was acknowledged. */
import { setTimeout as pause } from "node:timers/promises"

import { gapsBetween } from "../harness/latencies.ts"
import { demand } from "../harness/waiting.ts"
import { type Group, leaderOf, membersOf } from "./Deployment.ts"
import type { Node } from "./Node.ts"

/** A proxy keeps its address this long, whatever the server answers. */
const proxyMillis = 3000
/** A shorter time between two writes is no pause. */
const gapMillis = 1000

/**
 * One writer looks for the leader after each error, as the engine's usual client does. The other is behind a proxy.
 * Both run until the process ends.
 */
export class Writers {
  readonly group: Group
  readonly #acknowledged = new Set<string>()
  /** When the usual client's writes were acknowledged. */
  readonly #times: Array<number> = []
  #count = 0

  constructor(group: Group, isIdle: boolean) {
    this.group = group
    if (isIdle) return
    void this.#writeDirectly()
    void this.#writeThroughProxy()
  }

  /** The number of acknowledged writes, without the lost ones. */
  get count(): number {
    return this.#acknowledged.size
  }

  /** For how long the usual client has waited since then, by `performance.now()`. */
  pausedSince(start: number): number {
    const gaps = gapsBetween(this.#times, start, performance.now())
    return gaps.filter((gap) => gap > gapMillis).reduce((sum, gap) => sum + gap, 0)
  }

  /** Resolves if the group has one leader, which clients find and which takes a write. */
  async served(): Promise<void> {
    const [leader, found] = await Promise.all([leaderOf(this.group), this.#discover()])
    demand(leader === found, `${leader.name} leads ${this.group.name}, but clients are sent to ${found.name}`)
    await this.#write(leader)
  }

  /** Resolves if a new write reaches every member. */
  async replicated(): Promise<void> {
    const value = await this.#write(await leaderOf(this.group))
    for (const node of membersOf(this.group)) {
      const has = async () => (await this.group.read(node)).includes(value)
      demand((await has()) || (await pause(500).then(has)), `${node.name} receives no writes of ${this.group.name}`)
    }
  }

  /** Counts the acknowledged writes that the leader lacks, and forgets them. */
  async takeLost(): Promise<number> {
    const expected = [...this.#acknowledged]
    const leader = await leaderOf(this.group)
    // Once the leader has applied a later write, it has applied all of these.
    await this.#write(leader)
    const found = new Set(await this.group.read(leader))
    return expected.filter((value) => !found.has(value) && this.#acknowledged.delete(value)).length
  }

  #discover(): Promise<Node> {
    return this.group.discover?.() ?? leaderOf(this.group)
  }

  async #write(via: Node): Promise<string> {
    const value = String(++this.#count)
    await this.group.write(via, value)
    this.#acknowledged.add(value)
    return value
  }

  async #writeDirectly(): Promise<never> {
    for (; ; await pause(200)) {
      try {
        for (const via = await this.#discover(); ; await pause(100)) {
          await this.#write(via)
          this.#times.push(performance.now())
        }
      } catch {
        // It looks for the leader again.
      }
    }
  }

  async #writeThroughProxy(): Promise<never> {
    for (let via: Node | undefined; ;) {
      via = await this.#discover().catch(() => via)
      for (const end = performance.now() + proxyMillis; performance.now() < end; await pause(100))
        if (via !== undefined) await this.#write(via).catch(() => undefined)
    }
  }
}
