/** Groups on machines, and what an agent finds of them: its host, its engine, and the other agents' calls. */
import { createHash } from "node:crypto"

import type { MemberChange, MembersReading } from "@coterie/election"

import type { Agent, LocalEngine, Surroundings } from "../../entries/platform.ts"
import { type Order, ReplicaRules } from "../../promises/replicas.ts"
import type { Host } from "../../world/Host.ts"
import type { Process } from "../../world/Process.ts"
import type { World } from "../../world/World.ts"
import { Group, type Replica } from "./Group.ts"
import { misbehaving } from "./misbehaving.ts"

const tickMillis = 250
const configFile = "/etc/coterie.json"

/** How late an order may arrive. Long enough for a change of coordinator. */
const lateMillisMax = 12_000

/** How one run differs from another. */
export interface PlatformSettings {
  readonly joinsAs: Group["joinsAs"]
  /** During the storm: the share of a host's calls that go wrong, and of orders that arrive late. */
  readonly badShare: number
  readonly lateShare: number
}

/** The command line of each agent. */
export const agentArgs = ["agent", "--config", configFile]

/** The platform of one run. */
export class Platform {
  readonly groups = new Map<string, Group>()
  /** What the hosts' `wanted` returns. */
  readonly wanted = new Map<Group, number>()
  readonly rules: ReplicaRules
  /** The calls so far, by name. `step` counts those that changed a group or a host. */
  readonly counts = new Map<string, number>()
  #token = 0
  readonly #agents = new Map<Process, Agent>()
  readonly #world: World
  readonly #settings: PlatformSettings

  constructor(world: World, settings: PlatformSettings) {
    this.#world = world
    this.#settings = settings
    this.rules = new ReplicaRules(world)
    void this.#run()
  }

  /** The agents that have started and are not stopping. */
  get agents(): ReadonlyArray<readonly [Process, Agent]> {
    return [...this.#agents].filter(([{ isAlive, terminated }]) => isAlive && terminated === undefined)
  }

  /** The highest fencing token that any agent has held. */
  highestToken(): number {
    for (const [{ isAlive }, { token }] of this.#agents)
      if (isAlive) this.#token = Math.max(this.#token, token() ?? 0)
    return this.#token
  }

  /** Writes each machine's configuration. The first three are the agents' voters. */
  configure(hosts: ReadonlyArray<Host>, more: object): void {
    const keys = [createHash("sha256").update("simulator").digest("base64")]
    const peers = hosts.slice(0, 3).map(({ address, name }) => ({ id: name, address: `${address}:7481` }))
    for (const { address, disk, name } of hosts) {
      disk.create(configFile).text = JSON.stringify({
        cluster: "app",
        node: { id: name, stateFolder: "/state" },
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

  /** Bootstraps a group. */
  create(name: string, hosts: ReadonlyArray<Host>): Group {
    const group = new Group(this.#world, { name, joinsAs: this.#settings.joinsAs }, hosts)
    this.groups.set(name, group)
    return group
  }

  replicasOn(host: Host): ReadonlyArray<Replica> {
    return [...this.groups.values()].flatMap(({ replicas }) =>
      [...replicas].filter((one) => one.host === host)
    )
  }

  beside(process: Process): Surroundings {
    return {
      host: misbehaving(this.#hostOf(process), process, this.#settings.badShare),
      engine: this.#engineOf(process),
      onCall: (name, request, deliver) => this.#receive(process, name, request, deliver),
      onStart: (agent) => void this.#agents.set(process, agent)
    }
  }

  async #run(): Promise<never> {
    for (;;) {
      for (const group of this.groups.values()) {
        group.tick(tickMillis)
        this.rules.checkVoters(group)
      }
      this.highestToken()
      await this.#world.timeline.sleep(tickMillis)
    }
  }

  #count(name: string): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1)
  }

  #step<A>(process: Process, name: string, what: string, act: (group: Group) => A): A {
    const group = this.groups.get(name)
    if (group === undefined) throw new Error(`there is no group ${name}`)
    this.#count("step")
    this.#world.log(process.name, `${name}: ${what}`)
    return this.rules.step(group, `${name}: ${what}`, () => act(group))
  }

  #hostOf(process: Process): Required<Surroundings["host"]> {
    const { host, random } = process
    const change = async (
      { group, name }: Pick<Replica, "group" | "name">,
      verb: string,
      act: (replica: Replica, group: Group) => unknown
    ) =>
      this.#step(process, group, `${verb} ${name}`, (found) => {
        const replica = found.find(host, name)
        if (replica !== undefined) act(replica, found)
      })
    return {
      wanted: async () => [...this.wanted].map(([{ name }, replicas]) => ({ group: name, replicas })),
      list: async () => this.replicasOn(host).map(listed),
      cpu: async () => 0.2,
      prepare: async (group, name) =>
        this.#step(process, group, `prepare ${name}`, (found) =>
          listed(found.prepare(host, name, random.pick([300, 2000, 5000])))
        ),
      start: (named, { role }) =>
        change(named, `start as a ${role}`, (replica) =>
          Object.assign(replica, { isRunning: true, joining: role })
        ),
      stop: (named) =>
        change(named, "stop", (replica) => Object.assign(replica, { isRunning: false, joining: undefined })),
      destroy: (named) => change(named, "destroy", (replica, { replicas }) => replicas.delete(replica))
    }
  }

  #engineOf(process: Process): LocalEngine {
    const { host, random, world } = process
    const travel = () => process.sleep(random.between(1, world.isStormy && random.chance(0.05) ? 3000 : 10))
    const local = (name: string) => {
      const group = this.groups.get(name)
      const self = [...(group?.replicas ?? [])].findLast(
        (replica) => replica.host === host && replica.isRunning
      )
      if (group === undefined || self === undefined) throw new Error("the connection was refused")
      return { group, self }
    }
    const send = async (change: MemberChange, reading: MembersReading) => {
      await travel()
      const detail = this.#step(process, reading.group, JSON.stringify(change), (group) =>
        group.change(change, reading)
      )
      await travel()
      if (world.isStormy && random.chance(0.1))
        return { _tag: "Unknown", detail: "the response was lost" } as const
      return detail === undefined ? ({ _tag: "Accepted" } as const) : ({ _tag: "NotYet", detail } as const)
    }
    return {
      list: () => [
        ...new Set(this.replicasOn(host).flatMap(({ group, isRunning }) => (isRunning ? group : [])))
      ],
      status: async (name) => {
        this.#count("status")
        const { heard, name: self } = local(name).self
        return { ...heard, group: name, self, electing: heard.leader === undefined }
      },
      read: async (name) => {
        this.#count("reading")
        await travel()
        const { group, self } = local(name)
        const reading = group.read(self)
        await travel()
        if (reading === undefined) throw new Error("no leader has a majority")
        return { reading, send: (change) => send(change, reading) }
      }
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
    this.#count(name)
    if (name !== "replicas.host") {
      const reply = await deliver()
      if (name === "replicas.report") rules.accepted(host, (request as Partial<Order>).token ?? 0)
      return reply
    }
    const order = request as Order
    rules.arrived(host, order)
    const obey = async () => {
      const fence = rules.fenceAt(host)
      const reply = await deliver()
      if ((reply as { readonly _tag: string })._tag === "Success") rules.obeyed(host, order, fence)
      return reply
    }
    if (!world.isStormy || !random.chance(this.#settings.lateShare)) return obey()
    const millis = random.between(0, lateMillisMax)
    world.troubleUntilMillis = Math.max(world.troubleUntilMillis, world.timeline.now + millis)
    const late = process.sleep(millis).then(obey)
    late.catch(() => {})
    return random.chance(0.3) ? late : obey()
  }
}

const listed = ({ group, isRunning, name, peerAddress, url }: Replica) => ({
  group,
  name,
  url,
  peerAddress,
  isRunning
})
