/**
 * Carries out the steps of a script, and records the orders and faults. It judges nothing: a wait that is in vain just
 * ends.
 */
import { setTimeout as pause } from "node:timers/promises"

import { holdsWithin } from "../../harness/waiting.ts"
import type { History, Order, StuckMove } from "./core/History.ts"
import { newShard, noShard, type Setup, type Step } from "./core/script.ts"
import { awaitSpread, loseHost, returnHost, type Stage } from "./Hosts.ts"
import { fillOf, loadFunctions, type Node, readInfo } from "./Servers.ts"

/** How long each kind of wait may take, in milliseconds. */
const waits = { watch: 2500, job: 8000, failOver: 6000, empty: 120_000, growth: 45_000 }

/** Redis begins no election for four node timeouts after its last one. */
const electionRestMillis = 20_000

/** The steps that change the servers or their roles. */
const reshaping = ["AwaitSpread", "LoadFunctions", "LoseHost", "Meet", "Replicate", "Transfer"] as const
type Reshaping = Extract<Step, { _tag: (typeof reshaping)[number] }>
const isReshaping = (step: Step): step is Reshaping => reshaping.some((tag) => tag === step._tag)

/** The operator of one run. */
export class Operator {
  readonly #stage: Stage
  readonly #orders: Array<Order> = []
  readonly #stuck: Array<Omit<StuckMove, "isStillNamed">> = []
  readonly #unfinished: Array<History["unfinished"][number]> = []
  /** The path of each drain that is in force, by shard. */
  readonly #drains = new Map<number, string>()
  readonly #missed: Array<string> = []
  readonly #setup: Setup

  constructor(stage: Stage, setup: Setup) {
    this.#setup = setup
    this.#stage = stage
  }

  /** Carries out one step. Rejects when the agents do not answer, or refuse another order than a drain. */
  async perform(step: Step): Promise<unknown> {
    const { agents, servers, timeline } = this.#stage
    timeline.note(JSON.stringify(step))
    if (isReshaping(step)) return this.#reshape(step)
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

  async #reshape(step: Reshaping): Promise<unknown> {
    const stage = this.#stage
    const { observer, servers } = stage
    switch (step._tag) {
      case "Meet": {
        const node = servers.nodes[step.server] as Node
        if (servers.members.some(({ shard }) => shard === node.shard)) node.shard = noShard
        return servers.meet(node)
      }
      case "Replicate": {
        const node = servers.nodes[step.server] as Node
        const shard = this.#setup.servers[step.server]?.shard
        const primary = this.#leaderOf(shard)
        return servers
          .replicate(node, primary)
          .catch((cause: unknown) =>
            this.#expect(false, `${node.address} could not become a replica: ${String(cause)}`)
          )
      }
      case "LoadFunctions":
        await loadFunctions(this.#leaderOf(newShard))
        await this.#expect(
          await holdsWithin(waits.growth, () => observer.slotsOf(newShard) > 0),
          "the new shard got no slots"
        )
        // Clients must meet it, and every agent must have seen the last failover.
        return pause(waits.watch)
      case "LoseHost":
        await this.#expect(await loseHost(stage, step.host), `the loss of host ${step.host} stopped the cluster`)
        return returnHost(stage, step.host)
      case "AwaitSpread":
        return this.#expect(await awaitSpread(stage), "a host kept two primaries")
      case "Transfer":
        return this.#transfer(step.shard)
    }
  }

  async #expect(hasHappened: boolean, otherwise: string): Promise<void> {
    if (hasHappened) return
    this.#missed.push(otherwise)
    await this.#noteProblems()
  }

  async #transfer(shard: number): Promise<void> {
    const { agents, servers } = this.#stage
    const primary = this.#primaryOf(shard)
    const replica = servers.members.find((node) => node.shard === shard && node !== primary)
    const refusal = await agents.order("POST", `/v1/groups/${primary?.address}/transfer`, {
      to: replica?.address
    })
    const hasMoved = await holdsWithin(waits.failOver, () => this.#primaryOf(shard) === replica)
    await this.#expect(hasMoved, `the agents did not fail shard ${shard} over: ${refusal ?? "they accepted the order"}`)
  }

  /** This operator's part of the history; to be called after the last step. */
  async finish(): Promise<Pick<History, "missed" | "orders" | "recorded" | "stuck" | "unfinished">> {
    const problems = (await this.#noteProblems()).flat()
    return {
      orders: this.#orders,
      stuck: this.#stuck.map((move) => Object.assign({ isStillNamed: names(problems, move.right) }, move)),
      unfinished: this.#unfinished,
      missed: this.#missed,
      recorded: await this.#stage.agents.failovers()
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
    // The other agents may be down, and the trial judges only the refusals that concern slots.
    const refusal = await agents.order("POST", `${path}?force=true`)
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

  /** By `CLUSTER FAILOVER`, which waits until the replica has every write. So a failover is no excuse for a lost write. */
  async #failOver(which: number | "target"): Promise<void> {
    const { observer, servers, timeline } = this.#stage
    const shard = which === "target" ? observer.observed.jobs.at(-1)?.to : which
    const primary = this.#primaryOf(shard)
    const replica = servers.members.find((node) => node.shard === shard && node !== primary)
    if (primary === undefined || replica === undefined) return
    const promoted = observer.observed.promotions.findLast(({ address }) => address === replica.address)
    if (servers.make === "redis" && timeline.now() - (promoted?.seenAt ?? -Infinity) < electionRestMillis) return
    // The replica of a shard that has just been emptied may follow another shard's primary.
    if (!primary.address.endsWith(`:${(await readInfo(replica, "replication"))("master_port")}`)) return
    await replica.connection.call("CLUSTER", "FAILOVER")
    const hasTakenOver = await holdsWithin(waits.failOver, () => this.#primaryOf(shard) === replica)
    timeline.note(`${replica.address} ${hasTakenOver ? "took" : "did not take"} shard ${shard} over`)
  }

  async #awaitJob(from: number | undefined): Promise<void> {
    const { observer } = this.#stage
    const known = observer.observed.jobs.length
    const hasBegun = () => observer.observed.jobs.slice(known).some((job) => job.from === (from ?? job.from))
    await holdsWithin(waits.job, () => hasBegun() || (from !== undefined && !this.#hasSlotsToDrain(from)))
  }

  async #awaitProblem(right: string, shard: number): Promise<void> {
    const { agents, timeline } = this.#stage
    if (!this.#hasSlotsToDrain(shard)) return
    const since = timeline.now()
    // Much longer than allowed, to tell late from never.
    const isNamed = await holdsWithin(60_000, async () =>
      (await agents.problems()).every((problems) => names(problems, right))
    )
    this.#stuck.push(isNamed ? { right, namedAfterMillis: timeline.now() - since } : { right })
    await this.#noteProblems()
  }

  async #awaitEmpty(shard: number): Promise<void> {
    if (await holdsWithin(waits.empty, () => !this.#hasSlotsToDrain(shard))) return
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

  /** Also of a shard without slots, which still has its first primary. */
  #leaderOf(shard: number | undefined): Node {
    const leader = this.#primaryOf(shard) ?? this.#stage.servers.nodes.find((node) => node.shard === shard)
    if (leader === undefined) throw new Error(`there is no shard ${shard}`)
    return leader
  }

  #primaryOf(shard: number | undefined): Node | undefined {
    return this.#stage.observer.primaries.find((primary) => primary.shard === shard)
  }
}

const names = (problems: ReadonlyArray<string>, right: string): boolean =>
  problems.some((problem) => problem.toLowerCase().includes(right))
