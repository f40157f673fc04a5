/** Groups on machines, and what an agent finds of them: its host, its engine, and the other agents' calls. */
import { createHash } from "node:crypto"

import type { Agent, Surroundings } from "../../entries/platform.ts"
import { type Order, ReplicaRules } from "../../promises/replicas.ts"
import type { Host } from "../../world/Host.ts"
import type { Process } from "../../world/Process.ts"
import type { World } from "../../world/World.ts"
import { configFile } from "../machines.ts"
import { Addresses } from "./Addresses.ts"
import type { Replica } from "./Cluster.ts"
import { groupFlags } from "./commands.ts"
import { type Founder, Group, type Site } from "./Group.ts"

const tickMillis = 250

/** How late an order may arrive. Long enough for a change of coordinator. */
const lateMillisMax = 12_000

/** How one run differs from another. */
export interface PlatformSettings {
  readonly joinsAs: Group["joinsAs"]
  readonly hasFlags: boolean
  /** During the storm: the share of a host's calls that go wrong, and of orders that arrive late. */
  readonly badShare: number
  readonly lateShare: number
}

/** The command line of each agent. */
export const agentArgs = ["agent", "--config", configFile]

/** On the first three machines, members are named as their nodes, and elsewhere as `Replicas.place` names them. */
export const founderOn = (host: Host, world: World): Founder => ({
  host,
  name: world.hosts.indexOf(host) < 3 ? host.name : `${host.name}.00000000`
})

/** The platform of one run. */
export class Platform {
  readonly groups = new Map<string, Group>()
  /** What the hosts' `wanted` returns. */
  readonly wanted = new Map<Group, number>()
  readonly rules: ReplicaRules
  readonly site: Site
  /** The calls so far, by name. `step` counts those that changed a group or a host. */
  readonly counts = new Map<string, number>()
  #token = 0
  readonly #agents = new Map<Process, Agent>()
  readonly #world: World
  readonly settings: PlatformSettings

  constructor(world: World, settings: PlatformSettings) {
    this.#world = world
    this.settings = settings
    this.rules = new ReplicaRules(world)
    this.site = {
      world,
      joinsAs: settings.joinsAs,
      flags: settings.hasFlags ? groupFlags[settings.joinsAs] : [],
      addresses: new Addresses(),
      conditions: { fullDisks: new Set(), openMillis: new Map(), refills: false },
      onVote: (replica, cluster) => this.rules.checkVote(replica, cluster)
    }
    void this.#run()
  }

  /** The agents that have started and are not stopping. */
  get agents(): ReadonlyArray<readonly [Process, Agent]> {
    return [...this.#agents].filter(([{ isAlive, terminated }]) => isAlive && terminated === undefined)
  }

  /** The highest fencing token that any agent has held. */
  highestToken(): number {
    for (const [{ isAlive }, { token }] of this.#agents) if (isAlive) this.#token = Math.max(this.#token, token() ?? 0)
    return this.#token
  }

  /** Writes each machine's configuration. The first three are the agents' voters. */
  configure(hosts: ReadonlyArray<Host>, more: object): void {
    const keys = [createHash("sha256").update("simulator").digest("base64")]
    const peers = hosts.slice(0, 3).map(({ address, name }) => ({ id: name, address: `${address}:7481` }))
    for (const { address, disk, name, zone } of hosts) {
      disk.create(configFile).text = JSON.stringify({
        cluster: "app",
        node: { id: name, stateFolder: "/state", zone },
        peer: { listen: `${address}:7481` },
        membership: { mode: "swim", keys, peers },
        backend: { kind: "simulated" },
        drain: { readinessDelay: "500ms" },
        ...more
      })
      disk.sync(configFile)
      disk.sync("/etc")
    }
  }

  /** Bootstraps a group. No two groups have logs of a similar length. */
  create(name: string, founders: ReadonlyArray<Founder>): Group {
    const group = new Group(this.site, name, founders, 100_000 * (this.groups.size + 1))
    this.groups.set(name, group)
    return group
  }

  replicasOn(host: Host): ReadonlyArray<Replica> {
    return [...this.groups.values()].flatMap(({ replicas }) => replicas.filter((one) => one.host === host))
  }

  /** Switches a machine off for so many ms, or for good. */
  powerOff(host: Host, millis: number): void {
    const world = this.#world
    world.log("fault", `${host.name} dies for ${Math.round(millis)} ms`)
    if (millis === Infinity) this.rules.lost.add(host)
    const endMillis = world.timeline.now + (millis === Infinity ? 0 : millis)
    world.troubleUntilMillis = Math.max(world.troubleUntilMillis, endMillis)
    host.losePower(millis)
    for (const process of world.alive) if (process.host === host) process.end("SIGKILL")
  }

  /** Takes a process's calls and its start. */
  watch(process: Process): Pick<Surroundings, "onCall" | "onStart"> {
    return {
      onCall: (name, request, deliver) => this.#receive(process, name, request, deliver),
      onStart: (agent) => void this.#agents.set(process, agent)
    }
  }

  count(name: string): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1)
  }

  /** Takes one of an agent's steps in a group, under the eyes of the checker. */
  step<A>(process: Process, name: string, what: string, act: (group: Group) => A): A {
    const group = this.groups.get(name)
    if (group === undefined) throw new Error(`there is no group ${name}`)
    this.count("step")
    this.#world.log(process.name, `${name}: ${what}`)
    return this.rules.step(group, `${name}: ${what}`, () => act(group))
  }

  async #run(): Promise<never> {
    for (;;) {
      for (const group of this.groups.values()) {
        group.tick(tickMillis)
        this.rules.watch(group)
      }
      this.highestToken()
      await this.#world.timeline.sleep(tickMillis)
    }
  }

  /** An order may arrive late, or a second time. */
  async #receive<Reply>(
    process: Process,
    name: string,
    request: unknown,
    deliver: () => Promise<Reply>
  ): Promise<Reply> {
    const { host, random, world } = process
    const { rules } = this
    this.count(name)
    if (name !== "replicas.host") {
      const reply = await deliver()
      if (name === "replicas.report") rules.accepted(host, (request as Partial<Order>).token ?? 0)
      return reply
    }
    const order = request as Order
    rules.arrived(host, order)
    const replica = this.groups.get(order.group)?.find(host, order.order.name)
    const [coordinator] = this.agents.find(([, { token }]) => token() === order.token) ?? []
    if (order.order._tag === "Start" && replica !== undefined && coordinator !== undefined)
      rules.checkAddress(replica, coordinator, [...this.groups.values()])
    const obey = async () => {
      const fence = rules.fenceAt(host)
      const reply = await deliver()
      if ((reply as { readonly _tag: string })._tag === "Success") rules.obeyed(host, order, fence)
      return reply
    }
    if (!world.isStormy || !random.chance(this.settings.lateShare)) return obey()
    const millis = random.between(0, lateMillisMax)
    world.troubleUntilMillis = Math.max(world.troubleUntilMillis, world.timeline.now + millis)
    const late = process.sleep(millis).then(obey)
    late.catch(() => {})
    return random.chance(0.3) ? late : obey()
  }
}
