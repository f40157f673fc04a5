/** What a coordinator costs at rest: its core, with every message written and read as JSON, over simulated time. */
import { planShards } from "@coterie/rebalancer/-/src/planner/core/planShards.ts"
import {
  coordinatorDeadlineMillis,
  startCoordinator,
  stepCoordinator
} from "@coterie/rebalancer/-/src/shards/coordinator/core/coordinator.ts"
import type {
  CoordinatorEvent,
  CoordinatorState
} from "@coterie/rebalancer/-/src/shards/coordinator/core/coordinatorState.ts"
import type { Answer, Renewal } from "@coterie/rebalancer/-/src/shards/core/messages.ts"
import { hostDeadlineMillis, startHost, stepHost } from "@coterie/rebalancer/-/src/shards/host/core/host.ts"
import type { HostEvent, HostState } from "@coterie/rebalancer/-/src/shards/host/core/hostState.ts"

const timing = { intervalMillis: 1000, leaseMillis: 7500, waitMillis: 7500 }
const stepMillis = 10

/** Time in which all shards find their places, and time at rest that is measured. */
const startMillis = 120_000
const restMillis = 60_000

/** A cluster of cores in one process. */
class Cores {
  readonly #coordinator: CoordinatorState
  readonly #hosts = new Map<string, HostState>()
  #now = 0
  /** Time in ms that the coordinator's share of the work took. */
  spentMillis = 0

  constructor(hosts: number, shards: number) {
    this.#coordinator = startCoordinator({ term: 1, timing, earlierMillis: 0 }, 0)
    const names = Array.from({ length: hosts }, (_, index) => `n${index}`)
    for (const [index, node] of names.entries()) {
      const options = {
        space: { name: "bench", shards, expect: hosts },
        run: node,
        capacity: 1,
        handOverMillis: 10_000,
        intervalMillis: timing.intervalMillis,
        drift: 0.025
      }
      // They started at different times, so they don't renew at once.
      this.#hosts.set(node, startHost(options, (index * timing.intervalMillis) / hosts))
    }
    this.#coordinate({ _tag: "Members", members: names.map((node) => ({ node, isAlive: true })) })
    for (const host of this.#hosts.values()) this.#tell(host, { _tag: "LeaderKnown", node: "n0" })
  }

  /** Lets this much time pass. */
  pass(millis: number): void {
    const end = this.#now + millis
    while (this.#now < end) {
      this.#now += stepMillis
      if (coordinatorDeadlineMillis(this.#coordinator) <= this.#now) this.#coordinate({ _tag: "Tick" })
      for (const host of this.#hosts.values())
        if (hostDeadlineMillis(host) <= this.#now) this.#tell(host, { _tag: "Tick" })
    }
  }

  /** How many shards run. */
  get running(): number {
    return [...this.#hosts.values()].reduce((sum, { shards }) => sum + shards.size, 0)
  }

  #coordinate(event: CoordinatorEvent): Answer | undefined {
    let answer: Answer | undefined
    const start = performance.now()
    const effects = stepCoordinator(this.#coordinator, event, this.#now)
    this.spentMillis += performance.now() - start
    for (const effect of effects) {
      if (effect._tag === "Answer") answer = effect.answer
      if (effect._tag === "Plan") {
        const begun = performance.now()
        const plan = planShards(effect.snapshot, { maxMoves: Number.POSITIVE_INFINITY })
        this.spentMillis += performance.now() - begun
        this.#coordinate({ _tag: "Planned", space: effect.space, plan })
      }
      const asked = effect._tag === "Ask" ? this.#hosts.get(effect.to) : undefined
      if (effect._tag === "Ask" && asked !== undefined)
        this.#tell(asked, { _tag: "Asked", from: "n0", ask: effect.ask })
    }
    return answer
  }

  #tell(host: HostState, event: HostEvent): void {
    for (const effect of stepHost(host, event, this.#now)) {
      if (effect._tag === "Stop") this.#tell(host, { _tag: "WorkEnded", shard: effect.shard, token: effect.token })
      if (effect._tag === "Renew") this.#renew(host, JSON.stringify(effect.renewal))
    }
  }

  #renew(host: HostState, message: string): void {
    const start = performance.now()
    const renewal = JSON.parse(message) as Renewal
    this.spentMillis += performance.now() - start
    const answer = this.#coordinate({ _tag: "Renewed", from: host.options.run, renewal })
    if (answer === undefined) return
    const begun = performance.now()
    const reply = JSON.stringify(answer)
    this.spentMillis += performance.now() - begun
    this.#tell(host, { _tag: "Answered", answer: JSON.parse(reply) as Answer })
  }
}

/** Share of a core, in %, that the coordinator of so many hosts and shards needs while nothing changes. */
export const coordinatorCost = (hosts: number, shards: number): number => {
  const cores = new Cores(hosts, shards)
  cores.pass(startMillis)
  if (cores.running !== shards) throw new Error(`${cores.running} of ${shards} shards run after ${startMillis} ms`)
  const before = cores.spentMillis
  cores.pass(restMillis)
  return ((cores.spentMillis - before) / restMillis) * 100
}
