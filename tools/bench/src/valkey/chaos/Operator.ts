/** Carries out the steps of a script, and records the orders and faults. It judges nothing: a wait that is in vain just ends. */
import { setTimeout as pause } from "node:timers/promises"

import type { Agents } from "./Agents.ts"
import { namedMillisMax } from "./core/brokenPromises.ts"
import type { History, Order, StuckMove } from "./core/History.ts"
import type { Step } from "./core/script.ts"
import type { Observer } from "./Observer.ts"
import { fillOf, type Node, readInfo, type Servers } from "./Servers.ts"
import type { Timeline } from "./Timeline.ts"

/** What the operator works with. */
export interface Stage {
  readonly servers: Servers
  readonly agents: Agents
  readonly observer: Observer
  readonly timeline: Timeline
}

/** How long each kind of wait may take, in milliseconds. */
const waits = { watch: 2500, job: 8000, failOver: 6000, empty: 120_000 }

/** The operator of one run. */
export class Operator {
  readonly #stage: Stage
  readonly #orders: Array<Order> = []
  readonly #stuck: Array<Omit<StuckMove, "isStillNamed">> = []
  readonly #unfinished: Array<History["unfinished"][number]> = []
  /** The path of each drain that is in force, by shard. */
  readonly #drains = new Map<number, string>()
  #failOvers = 0

  constructor(stage: Stage) {
    this.#stage = stage
  }

  /** Carries out one step. Rejects when the agents do not answer, or refuse another order than a drain. */
  async perform(step: Step): Promise<unknown> {
    const { agents, servers, timeline } = this.#stage
    timeline.note(JSON.stringify(step))
    switch (step._tag) {
      case "Drain":
        return this.#drain(step.shard, step.byAgent)
      case "Undrain":
        return this.#undrain(step.shard)
      case "Pause":
        return this.#order(step, () => agents.order("POST", "/v1/pause", { forMs: 3_600_000 }))
      case "Resume":
        return this.#order(step, () => agents.order("DELETE", "/v1/pause"))
      case "FailOver":
        return this.#failOver(step.shard)
      case "KillLeader":
        return timeline.note(`${await agents.killLeader()} was killed, and an agent leads again`)
      case "Revoke":
      case "Grant":
        return servers.setRight(step.user, step._tag === "Grant")
      case "AwaitJob":
        return this.#awaitJob(step.from)
      case "AwaitProblem":
        return this.#awaitProblem(servers.rightOf(step.user), step.shard)
      case "AwaitEmpty":
        return this.#awaitEmpty(step.shard)
      case "Watch":
        return pause(waits.watch)
    }
  }

  /** This operator's part of the history; to be called after the last step. */
  async finish(): Promise<Pick<History, "failOvers" | "orders" | "stuck" | "unfinished">> {
    const problems = (await this.#noteProblems()).flat()
    return {
      orders: this.#orders,
      stuck: this.#stuck.map((move) => Object.assign({ isStillNamed: names(problems, move.right) }, move)),
      unfinished: this.#unfinished,
      failOvers: this.#failOvers
    }
  }

  async #order(
    order: Extract<Step, { _tag: "Pause" | "Resume" | "Undrain" }>,
    ask: () => Promise<string | undefined>
  ): Promise<void> {
    const { timeline } = this.#stage
    const askedAt = timeline.now()
    const refusal = await ask()
    if (refusal !== undefined) throw new Error(`${order._tag} was refused: ${refusal}`)
    this.#orders.push({ ...order, askedAt, answeredAt: timeline.now() })
  }

  async #drain(shard: number, byAgent: boolean): Promise<void> {
    const { agents, observer, timeline } = this.#stage
    const primary = this.#primaryOf(shard)
    if (primary === undefined) return
    const others = observer.primaries.filter((other) => other !== primary)
    const [fill = 0, ...otherFills] = await Promise.all([primary, ...others].map(fillOf))
    const name = (byAgent ? agents.beside(primary) : undefined) ?? primary.address
    const path = `/v1/members/${encodeURIComponent(name)}/drain`
    const askedAt = timeline.now()
    const refusal = await agents.order("POST", path)
    const drain = { _tag: "Drain", shard, fill, otherFills, askedAt, answeredAt: timeline.now() } as const
    this.#orders.push(refusal === undefined ? drain : { ...drain, refusal })
    if (refusal === undefined) this.#drains.set(shard, path)
    const fills = `${fill.toFixed(2)} full, the others ${otherFills.map((other) => other.toFixed(2)).join(", ")}`
    timeline.note(`drain ${name} (${fills}): ${refusal ?? "accepted"}`)
  }

  async #undrain(shard: number): Promise<void> {
    const path = this.#drains.get(shard)
    if (path === undefined) return
    this.#drains.delete(shard)
    await this.#order({ _tag: "Undrain", shard }, () => this.#stage.agents.order("DELETE", path))
  }

  /** By `CLUSTER FAILOVER`, which waits until the replica has every write. So a fail-over is no excuse for a lost write. */
  async #failOver(which: number | "target"): Promise<void> {
    const { observer, servers, timeline } = this.#stage
    const shard = which === "target" ? observer.observed.jobs.at(-1)?.to : which
    const primary = this.#primaryOf(shard)
    const replica = servers.nodes.find((node) => node.shard === shard && node !== primary)
    if (primary === undefined || replica === undefined) return
    // The replica of a shard that has just been emptied may follow another shard's primary.
    if (!primary.address.endsWith(`:${(await readInfo(replica, "replication"))("master_port")}`)) return
    await replica.connection.call("CLUSTER", "FAILOVER")
    const hasTakenOver = await until(waits.failOver, () => this.#primaryOf(shard) === replica)
    if (hasTakenOver) this.#failOvers += 1
    timeline.note(`${replica.address} ${hasTakenOver ? "took" : "did not take"} shard ${shard} over`)
  }

  async #awaitJob(from: number | undefined): Promise<void> {
    const { observer } = this.#stage
    const known = observer.observed.jobs.length
    const hasBegun = () => observer.observed.jobs.slice(known).some((job) => job.from === (from ?? job.from))
    await until(waits.job, () => hasBegun() || (from !== undefined && !this.#hasSlotsToDrain(from)))
  }

  async #awaitProblem(right: string, shard: number): Promise<void> {
    const { agents, timeline } = this.#stage
    if (!this.#hasSlotsToDrain(shard)) return
    const since = timeline.now()
    // Somewhat longer than allowed, to tell late from never.
    const isNamed = await until(1.5 * namedMillisMax, async () =>
      (await agents.problems()).every((problems) => names(problems, right))
    )
    this.#stuck.push(isNamed ? { right, namedAfterMillis: timeline.now() - since } : { right })
    await this.#noteProblems()
  }

  async #awaitEmpty(shard: number): Promise<void> {
    if (await until(waits.empty, () => !this.#hasSlotsToDrain(shard))) return
    this.#unfinished.push({ shard, slotsLeft: this.#stage.observer.slotsOf(shard) })
    await this.#noteProblems()
  }

  async #noteProblems(): Promise<ReadonlyArray<ReadonlyArray<string>>> {
    const problems = await this.#stage.agents.problems()
    this.#stage.timeline.note(`problems by agent: ${JSON.stringify(problems)}`)
    return problems
  }

  #hasSlotsToDrain(shard: number): boolean {
    return this.#drains.has(shard) && this.#stage.observer.slotsOf(shard) > 0
  }

  #primaryOf(shard: number | undefined): Node | undefined {
    return this.#stage.observer.primaries.find((primary) => primary.shard === shard)
  }
}

const names = (problems: ReadonlyArray<string>, right: string): boolean =>
  problems.some((problem) => problem.toLowerCase().includes(right))

/** Whether the condition came true in time. */
const until = async (millis: number, condition: () => boolean | Promise<boolean>): Promise<boolean> => {
  for (const deadline = performance.now() + millis; performance.now() < deadline; await pause(100)) {
    if (await condition()) return true
  }
  return false
}
