/** The nodes and tenants of one seed, and what the trial does to them. */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { pollUntil, type PollTimeout } from "@coterie/tools-engines"

import type { Timeline } from "../valkey/chaos/Timeline.ts"
import { nodeOf, type Outage, wantedVoters } from "./core/brokenPromises.ts"
import type { Change, Fault } from "./core/planSeed.ts"
import { ask, engines } from "./engines.ts"
import { Node, type Site } from "./Node.ts"
import { Tenant } from "./Tenant.ts"

/** The cluster did not do in time what it must. */
export class Unsettled extends Error {}

/** What the trial reads of `GET /v1/replicas`. */
interface Report {
  readonly coordinator: string
  readonly groups: ReadonlyArray<{ readonly state: string }>
  readonly holds: ReadonlyArray<string>
  readonly moves: ReadonlyArray<object>
  readonly planned: ReadonlyArray<object>
}

const patienceMs = 150_000

/** It begins with four nodes, which hold equal shares of the groups and are still off. */
export class Platform {
  readonly tenants: ReadonlyArray<Tenant>
  readonly outages: Array<{ -readonly [Key in keyof Outage]: Outage[Key] }> = []
  readonly #nodes = new Map<string, Node>()
  readonly #site: Site
  readonly #timeline: Timeline

  constructor(site: Site, groups: number, timeline: Timeline) {
    this.#site = site
    this.#timeline = timeline
    const engine = engines[site.engine]
    this.tenants = Array.from({ length: groups }, (_, index) => {
      const group = `t${index + 1}`
      const voters = [0, 1, 2].map((place) => this.node(`n${((index + place) % 4) + 1}`).reserve(group))
      for (const voter of voters) this.node(voter.name).install(voter, engine.bootstrap(voter, voters))
      return new Tenant(group, engine, timeline)
    })
    const wanted = this.tenants.map(({ group }) => ({ group, replicas: wantedVoters }))
    writeFileSync(join(site.data, "tenants.json"), JSON.stringify(wanted))
    setInterval(() => this.#observeDisks(), 250)
  }

  get nodes(): ReadonlyArray<Node> {
    return [...this.#nodes.values()]
  }

  /** How many replicas were prepared after the first ones. */
  get moves(): number {
    return this.tenants.reduce((sum, { replicaCount }) => sum + replicaCount - wantedVoters, 0)
  }

  /** Makes the node if it is new. */
  node(id: string): Node {
    const node = this.#nodes.get(id) ?? new Node(id, this.#site)
    this.#nodes.set(id, node)
    return node
  }

  /** Makes the change, and waits until it has led to a new replica. */
  async change({ kind, node: id }: Change): Promise<{ readonly firstMoveMs: number }> {
    const [node, movesBefore] = [this.node(id), this.moves]
    this.#timeline.note(`${kind} of ${id}`)
    if (kind === "join" || kind === "return") await node.start()
    else if (kind === "death") {
      this.#beginOutage(id)
      await node.powerOff()
    } else {
      node.isDrained = kind === "drain"
      const method = node.isDrained ? "POST" : "DELETE"
      await this.#until(`the ${kind} of ${id} was refused`, async () => {
        const response = await fetch(`${node.url}/v1/members/${id}/drain`, { method })
        return response.ok ? undefined : response.text()
      })
    }
    const changedMs = this.#timeline.now()
    await this.#until(`nothing moved after the ${kind} of ${id}`, async () =>
      this.moves > movesBefore ? undefined : "no node has a new replica"
    )
    return { firstMoveMs: this.#timeline.now() - changedMs }
  }

  /** Resolves once the fault is over. */
  async strike(fault: Fault): Promise<void> {
    await pause(fault.afterMs)
    const node = fault.kind === "crash" ? await this.#coordinator() : this.node(fault.node)
    this.#timeline.note(`${fault.kind} of ${node.id}`)
    const outage = fault.kind === "crash" ? undefined : this.#beginOutage(node.id)
    if (fault.kind === "cut") await pause(fault.forMs, node.cut()).then((repair) => repair())
    else {
      await (fault.kind === "crash" ? node.crashAgent() : node.powerOff())
      await pause(fault.forMs)
      await node.start()
    }
    if (outage !== undefined) outage.toMs = this.#timeline.now()
    this.#timeline.note(`${node.id} is back`)
  }

  /** Waits until the engines and the disks show every group whole and no stray, and Coterie has nothing left to do. */
  async settle(): Promise<void> {
    await this.#until("the cluster did not come to rest", () => this.#unrest())
    for (const outage of this.outages) outage.toMs = Math.min(outage.toMs, this.#timeline.now())
    this.#timeline.note(
      `at rest: ${this.nodes.map(({ id, replicas }) => `${id} ${replicas.length}`).join(", ")}`
    )
  }

  /** Rejects if a replica is prepared within this time. */
  async stayAtRest(millis: number): Promise<void> {
    const before = this.moves
    await pause(millis)
    if (this.moves > before)
      throw new Unsettled(`${this.moves - before} moves began after the cluster was at rest`)
    await this.settle()
  }

  async #unrest(): Promise<string | undefined> {
    const replicas = this.nodes.filter(({ isOn }) => isOn).flatMap((node) => node.replicas)
    for (const { group, members } of this.tenants) {
      if (members === undefined || this.#timeline.now() - members.askedMs > 5000)
        return `${group} has no majority`
      const { learners, voters } = members
      const serving = new Set(
        voters.map((name) => this.node(nodeOf(name))).filter((at) => at.isOn && !at.isDrained)
      )
      if (serving.size !== wantedVoters || voters.length + learners.length !== wantedVoters)
        return `${group} has the members ${[...voters, ...learners].join(", ")}`
      const stray = replicas.find((replica) => replica.group === group && !voters.includes(replica.name))
      if (stray !== undefined) return `${stray.name} is no member of ${group}`
    }
    const { groups, moves, planned } = await this.#report()
    const isDone = moves.length + planned.length === 0 && groups.every(({ state }) => state === "ok")
    return isDone ? undefined : "the coordinator is not done"
  }

  async #report(): Promise<Report> {
    return ask<Report>(`${this.nodes.find(({ isOn }) => isOn)?.url}/v1/replicas`)
  }

  async #coordinator(): Promise<Node> {
    let id = ""
    await this.#until(
      "the agents have no coordinator",
      async () => void (id = (await this.#report()).coordinator)
    )
    return this.node(id)
  }

  /** A failure also says what the coordinator is doing. */
  async #until(failure: string, look: () => Promise<string | undefined>): Promise<void> {
    await pollUntil(look, { timeoutMillis: patienceMs }).catch(async ({ reason }: PollTimeout) => {
      const report = await this.#report().then(
        ({ groups, ...rest }) =>
          JSON.stringify({ ...rest, groups: groups.filter(({ state }) => state !== "ok") }),
        String
      )
      this.#timeline.note(`the coordinator reports ${report}`)
      throw new Unsettled(`${failure}: ${reason}`)
    })
  }

  #beginOutage(node: string) {
    const outage = { node, fromMs: this.#timeline.now(), toMs: Number.MAX_SAFE_INTEGER }
    this.outages.push(outage)
    return outage
  }

  #observeDisks(): void {
    const byGroup = Map.groupBy(
      this.nodes.flatMap((node) => node.replicas),
      ({ group }) => group
    )
    for (const tenant of this.tenants)
      tenant.observe(byGroup.get(tenant.group) ?? [], (replica) =>
        this.node(nodeOf(replica.name)).hasDataOf(replica)
      )
  }
}
