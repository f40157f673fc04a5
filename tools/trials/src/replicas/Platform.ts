/** The nodes and tenants of one seed, and what the trial does to them. */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import type { Replica } from "@coterie/rebalancer"
import { pollUntil, type PollTimeout } from "@coterie/tools-engines"

import type { Timeline } from "../harness/Timeline.ts"
import { nodeOf, type Outage, wantedVoters } from "./core/brokenPromises.ts"
import type { Change, Fault } from "./core/planSeed.ts"
import { ask, type Engine, engines } from "./engines.ts"
import { Node, type Site } from "./Node.ts"
import { Tenant } from "./Tenant.ts"

/** The cluster did not do in time what it must. */
export class Unsettled extends Error {}

/** What the trial reads of `GET /v1/replicas`. */
interface Report {
  readonly coordinator: string
  readonly groups: ReadonlyArray<{
    readonly group: string
    readonly state: string
    readonly replicas: ReadonlyArray<{ readonly name: string; readonly kept?: string | null }>
  }>
  readonly holds: ReadonlyArray<string>
  readonly moves: ReadonlyArray<object>
  readonly planned: ReadonlyArray<object>
}

const patienceMs = 150_000

/** It begins with four nodes, which hold equal shares of the groups and are still off. */
export class Platform {
  readonly site: Site
  readonly engine: Engine
  readonly timeline: Timeline
  readonly tenants: ReadonlyArray<Tenant>
  readonly outages: Array<{ -readonly [Key in keyof Outage]: Outage[Key] }> = []
  readonly #nodes = new Map<string, Node>()

  constructor(site: Site, groups: number, timeline: Timeline) {
    this.site = site
    this.timeline = timeline
    this.engine = engines[site.engine]
    this.tenants = Array.from({ length: groups }, (_, index) => {
      const group = `t${index + 1}`
      const flags = this.engine.flagsOf(index + 1)
      const names = [0, 1, 2].map((place) => `n${((index + place) % 4) + 1}`)
      return new Tenant({ group, flags, voters: this.install({ group, flags }, names) }, this.engine, timeline)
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
    const node = this.#nodes.get(id) ?? new Node(id, this.site)
    this.#nodes.set(id, node)
    return node
  }

  /** The node that holds the replica. */
  nodeOf({ name }: Pick<Replica, "name">): Node {
    return this.node(nodeOf(name))
  }

  /** Records the first voters of a group. Each starts with the next start of its node's agent. */
  install({ flags, group }: Pick<Tenant, "flags" | "group">, names: ReadonlyArray<string>): ReadonlyArray<Replica> {
    const voters = names.map((name) => this.nodeOf({ name }).disk.reserve(group, name))
    for (const voter of voters)
      this.nodeOf(voter).disk.install(voter, this.engine.bootstrap(voter, voters, flags).split(/\s+/))
    return voters
  }

  /** The node counts as out until the cluster is next at rest. */
  async powerOff(node: Node): Promise<void> {
    this.#beginOutage(node.id)
    await node.powerOff()
  }

  /** Begins or ends the node's drain. */
  async setDrained(node: Node, isDrained: boolean): Promise<void> {
    node.isDrained = isDrained
    const method = isDrained ? "POST" : "DELETE"
    await this.until(`the ${isDrained ? "drain" : "undrain"} of ${node.id} was refused`, async () => {
      const response = await fetch(`${node.url}/v1/members/${node.id}/drain`, { method })
      return response.ok ? undefined : response.text()
    })
  }

  /** Does what `coterie group recover` does. */
  recover({ group }: Tenant, from: Node): Promise<void> {
    return this.#command(group, "recover", { from: from.id })
  }

  /** Does what `coterie group discard` does. It names the replica, because the node may already hold its successor. */
  discard(tenant: Tenant, name: string): Promise<void> {
    tenant.discard(name)
    return this.#command(tenant.group, "discard", { node: name })
  }

  /** Waits until only replicas that Coterie says it keeps are in the way, and discards those. */
  async discardKept(): Promise<void> {
    let kept: ReadonlyArray<Pick<Replica, "group" | "name">> = []
    await this.until("the groups did not become whole", async () => {
      kept = (await this.#report()).groups.flatMap(({ group, replicas }) =>
        replicas.flatMap((replica) => (typeof replica.kept === "string" ? { group, name: replica.name } : []))
      )
      return this.#unrest(kept)
    })
    for (const tenant of this.tenants)
      for (const replica of kept.filter(({ group }) => group === tenant.group)) await this.discard(tenant, replica.name)
  }

  /** Makes the change, and waits until it has led to a new replica. */
  async change({ kind, node: id }: Change): Promise<{ readonly firstMoveMs: number }> {
    const node = this.node(id)
    const movesBefore = this.moves
    this.timeline.note(`${kind} of ${id}`)
    if (kind === "join" || kind === "return") await node.start()
    else if (kind === "death") await this.powerOff(node)
    else await this.setDrained(node, kind === "drain")
    const changedMs = this.timeline.now()
    await this.until(`nothing moved after the ${kind} of ${id}`, async () =>
      this.moves > movesBefore ? undefined : "no node has a new replica"
    )
    return { firstMoveMs: this.timeline.now() - changedMs }
  }

  /** Resolves once the fault is over. */
  async strike(fault: Fault): Promise<void> {
    await pause(fault.afterMs)
    const node = fault.kind === "crash" ? await this.#coordinator() : this.node(fault.node)
    this.timeline.note(`${fault.kind} of ${node.id}`)
    const outage = fault.kind === "crash" ? undefined : this.#beginOutage(node.id)
    if (fault.kind === "cut") await pause(fault.forMs, node.cut()).then((repair) => repair())
    else {
      await (fault.kind === "crash" ? node.crashAgent() : node.powerOff())
      await pause(fault.forMs)
      await node.start()
    }
    if (outage !== undefined) outage.toMs = this.timeline.now()
    this.timeline.note(`${node.id} is back`)
  }

  /** Waits until the engines and the disks show every group whole and no stray, and Coterie has nothing left to do. */
  async settle(): Promise<void> {
    await this.until("the cluster did not come to rest", () => this.#unrest())
    for (const outage of this.outages) outage.toMs = Math.min(outage.toMs, this.timeline.now())
    this.timeline.note(`at rest: ${this.nodes.map(({ disk, id }) => `${id} ${disk.replicas.length}`).join(", ")}`)
  }

  /** Rejects if a replica is prepared within this time. */
  async stayAtRest(millis: number): Promise<void> {
    const before = this.moves
    await pause(millis)
    if (this.moves > before) throw new Unsettled(`${this.moves - before} moves began after the cluster was at rest`)
    await this.settle()
  }

  async #command(group: string, verb: "discard" | "recover", body: object): Promise<void> {
    await this.eventually(`the operator could not ${verb} in ${group}`, async () => {
      const url = `${this.#anyUrl()}/v1/groups/${group}/${verb}`
      const { id } = await ask<{ id?: string | null }>(url, { ...body, dryRun: true })
      await ask(url, { ...body, id: id ?? undefined })
    })
    this.timeline.note(`  ${group}: ${verb} ${JSON.stringify(body)}`)
  }

  async #unrest(kept: ReadonlyArray<Pick<Replica, "group" | "name">> = []): Promise<string | undefined> {
    const replicas = this.nodes
      .flatMap(({ disk, isOn }) => (isOn ? disk.replicas : []))
      .filter(({ group, name }) => !kept.some((one) => one.group === group && one.name === name))
    for (const { group, members } of this.tenants) {
      if (members === undefined || this.timeline.now() - members.askedMs > 5000) return `${group} has no majority`
      const { learners, voters } = members
      const serving = new Set(voters.map((name) => this.node(nodeOf(name))).filter((at) => at.isOn && !at.isDrained))
      if (serving.size !== wantedVoters || voters.length + learners.length !== wantedVoters)
        return `${group} has the members ${[...voters, ...learners].join(", ")}`
      const stray = replicas.find((replica) => replica.group === group && !voters.includes(replica.name))
      if (stray !== undefined) return `${stray.name} is no member of ${group}`
    }
    const { groups, moves, planned } = await this.#report()
    const isDone = moves.length + planned.length === 0 && groups.every(({ state }) => state === "ok")
    return isDone ? this.#dissent() : "the coordinator is not done"
  }

  /** A voter that is down, or that lists other voters than its group does. */
  async #dissent(): Promise<string | undefined> {
    for (const { group, voters } of this.tenants)
      for (const { name, url } of voters) {
        const own = (await this.engine.members(url)).voters.toSorted().join(", ")
        if (own !== voters.map((voter) => voter.name).join(", ")) return `${name} of ${group} lists ${own}`
      }
    return undefined
  }

  #anyUrl(): string | undefined {
    return this.nodes.find(({ isOn }) => isOn)?.url
  }

  async #report(): Promise<Report> {
    return ask<Report>(`${this.#anyUrl()}/v1/replicas`)
  }

  async #coordinator(): Promise<Node> {
    const { coordinator } = await this.eventually("the agents have no coordinator", () => this.#report())
    return this.node(coordinator)
  }

  /** Repeats the request until it succeeds. */
  async eventually<A>(failure: string, request: () => Promise<A>): Promise<A> {
    let result: A | undefined
    await this.until(failure, async () => void (result = await request()))
    return result as A
  }

  /** A failure also says what the coordinator is doing. */
  async until(failure: string, look: () => Promise<string | undefined>): Promise<void> {
    await pollUntil(look, { timeoutMillis: patienceMs }).catch(async ({ reason }: PollTimeout) => {
      const report = await this.#report().then(JSON.stringify, String)
      this.timeline.note(`the coordinator reports ${report}`)
      throw new Unsettled(`${failure}: ${reason}`)
    })
  }

  #beginOutage(node: string) {
    const outage = { node, fromMs: this.timeline.now(), toMs: Number.MAX_SAFE_INTEGER }
    this.outages.push(outage)
    return outage
  }

  #observeDisks(): void {
    const byGroup = Map.groupBy(
      this.nodes.flatMap(({ disk }) => disk.replicas),
      ({ group }) => group
    )
    for (const tenant of this.tenants)
      tenant.observe(byGroup.get(tenant.group) ?? [], (replica) => this.nodeOf(replica).disk.hasDataOf(replica))
  }
}
