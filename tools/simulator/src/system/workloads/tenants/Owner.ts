/** The operator of a platform, who creates, resizes, deletes and recovers its groups during the faults, and her clients. */
import type { Agent } from "../../entries/platform.ts"
import { ledgerOf, unsettledGroup } from "../../promises/replicas.ts"
import type { Process } from "../../world/Process.ts"
import type { World } from "../../world/World.ts"
import { isUp, type Replica } from "../replicas/Cluster.ts"
import { ask } from "../replicas/OnCall.ts"
import type { Tenants } from "./Tenants.ts"

const names = ["t1", "t2"]

/** For this long, a group that is to be recovered has no quorum. */
const outageMillis = 14_000

/** Acts while the world is stormy, and then repeats her last wishes until they are confirmed. */
export class Owner {
  /** The names that should exist, with their numbers of replicas after the storm. */
  readonly wanted = new Map<string, number>()
  #isDone = false
  /** A replica whose id ended while its machine was off. */
  #old: Replica | undefined
  readonly #world: World
  readonly #tenants: Tenants

  constructor(world: World, tenants: Tenants) {
    this.#world = world
    this.#tenants = tenants
  }

  /** What is not yet as she wants it. A recovery leaves stopped replicas behind, which stay. */
  missing(): string | undefined {
    return this.#unsettled() ?? (this.#isDone ? undefined : "the operator's changes are not confirmed")
  }

  #unsettled(): string | undefined {
    const { hosts } = this.#world
    const goal = { living: [], open: hosts, foreign: new Set<never>() }
    for (const name of names) {
      const group = this.#tenants.platform.groups.get(name)
      const isKept = this.wanted.has(name)
      if (isKept && group === undefined) return `${name} does not exist`
      const left = group?.replicas
        .filter(({ host }) => !this.#tenants.platform.rules.lost.has(host))
        .find((one) => !isKept || (one.isRunning && !group.rightful.memberOf(one)))
      const problem = left ? `${left.name} of ${name} is left over` : isKept && group && unsettledGroup(group, 3, goal)
      if (typeof problem === "string") return problem
    }
    return undefined
  }

  async work(): Promise<void> {
    const world = this.#world
    const { random, timeline } = world
    const acts = [
      (name: string) => this.delete(name),
      (name: string) => this.recover(name),
      (name: string) => this.recover(name),
      (name: string) => this.#change("set", name, random.pick([3, 4]))
    ]
    for (await timeline.sleep(3000); world.isStormy; await timeline.sleep(random.between(200, 4000))) {
      const name = random.pick(names)
      await (this.wanted.has(name) ? random.pick(acts)(name) : this.create(name))
    }
    await timeline.sleep(world.troubleUntilMillis - timeline.now)
    for (const name of names) while (!(await this.#settle(name))) await timeline.sleep(2000)
    while (this.#unsettled() !== undefined) await timeline.sleep(500)
    if (this.wanted.size > 0 && random.chance(0.6)) await this.#bringBackOld(random.pick([...this.wanted.keys()]))
    this.#isDone = true
  }

  /** Creates a group if none is left, and waits until it is whole. */
  async keepAGroup(): Promise<void> {
    const { timeline } = this.#world
    while (this.wanted.size === 0 && !(await this.create("t1"))) await timeline.sleep(2000)
    while (this.#unsettled() !== undefined) await timeline.sleep(500)
  }

  /** Asks agents for the groups' addresses, for as long as the run lasts. */
  async beClients(): Promise<never> {
    const { random, timeline } = this.#world
    for (;;) {
      await timeline.sleep(random.between(100, 1500))
      const name = random.pick(names)
      const { agents } = this.#tenants.platform
      if (agents.length === 0) continue
      const [process, agent] = random.pick(agents)
      const check = this.#tenants.checkEndpoints(process, name)
      check((await ask([process, agent], () => agent.endpoints(name))) ?? [])
    }
  }

  /**
   * Notices the machines that are off. Clients keep trying the old addresses, at which nothing may respond after a
   * boot.
   */
  async watchMachines(): Promise<never> {
    const world = this.#world
    for (;;) {
      await world.timeline.sleep(100)
      // A suspended machine keeps its processes.
      for (const host of world.hosts.filter((one) => !one.isOn && !world.alive.some((it) => it.host === one)))
        for (const replica of this.#tenants.platform.replicasOn(host)) this.#tenants.holdUntilAllowed(replica)
      if (this.#old !== undefined && isUp(this.#old, world.timeline.now))
        world.violate("oldReplicaServes", `${this.#old.name} responds after a boot, although its id has ended`)
    }
  }

  /**
   * A machine returns with a replica from before a recovery, or from an image that is older than a deletion. It can
   * reach the other agents.
   */
  async #bringBackOld(name: string): Promise<void> {
    const world = this.#world
    const { platform } = this.#tenants
    const [survivor, old] = platform.groups.get(name)?.rightful.voters ?? []
    if (survivor === undefined || old === undefined) return
    const { host } = old
    if (world.random.chance(0.5)) {
      if ((await this.recover(name)) && !host.isOn && !survivor.isRunning) this.#old = old
      return world.timeline.sleep(world.troubleUntilMillis + 3000 - world.timeline.now)
    }
    const remove = async () => {
      while (!(await this.delete(name)) || old.exists) await world.timeline.sleep(2000)
    }
    const paths = [ledgerOf(host), ledgerOf(host).replace("replicas", "ended-groups")]
    const image = paths.map((path) => [path, host.disk.files.get(path)?.text] as const)
    await remove()
    await world.timeline.sleep(500)
    platform.powerOff(host, 1000)
    platform.rules.forgetFence(host)
    for (const [path, text] of image) host.disk.replace(path, text)
    this.#old = Object.assign(old, { exists: true, isRunning: true })
    await world.timeline.sleep(8000)
    if (await this.#change("set", name, 3)) world.violate("groupRevived", `an old image has brought ${name} back`)
    await remove()
  }

  async #settle(name: string): Promise<boolean> {
    if (!this.wanted.has(name)) return this.delete(name)
    // An earlier attempt may have had any number of replicas.
    await this.#change("set", name, 3)
    return this.create(name)
  }

  async create(name: string): Promise<boolean> {
    const isConfirmed = await this.#change("create", name, 3)
    if (isConfirmed) this.wanted.set(name, 3)
    return isConfirmed
  }

  async delete(name: string): Promise<boolean> {
    this.wanted.delete(name)
    const count = this.#tenants.giveUp(name)
    // A command that is held up deletes whichever id the name has when it arrives.
    this.#tenants.deleting.add(name)
    const isConfirmed = await this.#send(name, async (agent, process) => {
      const token = agent.token()
      const refusal = await agent.change("delete", name, 0)
      // Only the coordinator is certain to know.
      if (refusal === undefined && token !== undefined && token === agent.token())
        this.#tenants.learn(process, name, count)
      return refusal?.startsWith("there is no group") === true ? undefined : refusal
    })
    this.#tenants.deleting.delete(name)
    return isConfirmed
  }

  /**
   * One voter's machine dies, and the other voters but one hang. They all return, sometimes during the copy. She then
   * repeats her command.
   */
  async recover(name: string): Promise<boolean> {
    const { platform } = this.#tenants
    const { hosts, isStormy, random, timeline } = this.#world
    const [survivor, dead, ...hung] = platform.groups.get(name)?.rightful.voters ?? []
    if (survivor === undefined || dead === undefined || !hosts.every(({ isOn }) => isOn)) return false
    const millis = isStormy && random.chance(0.4) ? random.between(2000, 6000) : outageMillis
    platform.powerOff(dead.host, millis)
    for (const replica of hung) replica.opensAtMillis = Math.max(replica.opensAtMillis, timeline.now + millis)
    const from = random.pick([survivor.name, survivor.host.name])
    const recover = () =>
      this.#send(`${name} (recover ${from})`, async ({ settle }) => {
        const refusal = await settle("recover", name, from)
        if (refusal?.includes(`has failed, and ${survivor.name}`) === true) this.#tenants.noteFailure(survivor)
        return refusal
      })
    for (let tries = 0; tries < 4; tries++) {
      await timeline.sleep(2000)
      if (await recover()) return recover().then(() => true)
    }
    return false
  }

  async resize(name: string, replicas: number): Promise<boolean> {
    const isConfirmed = await this.#change("set", name, replicas)
    if (isConfirmed) this.wanted.set(name, replicas)
    return isConfirmed
  }

  restore(group: string): Promise<boolean> {
    const from = { _tag: "Listed", name: `${group}.db` }
    return this.#send(`${group} (restore)`, ({ order }, { host }) =>
      order("replicas.restore", {
        group,
        id: this.#tenants.idOf(group),
        from,
        node: host.name,
        again: true,
        by: "owner"
      })
    )
  }

  replace(node: string, spare: string): Promise<boolean> {
    const request = {
      _tag: "begin",
      node,
      by: "owner",
      request: { replacement: { name: spare }, isDead: true }
    }
    return this.#send(`${node} (replace with ${spare})`, ({ order }) => order("decommission.request", request))
  }

  #change(verb: "create" | "set", name: string, replicas: number): Promise<boolean> {
    return this.#send(`${name} (${verb} ${replicas})`, ({ change }) => change(verb, name, replicas))
  }

  /** Resolves with whether a random agent has confirmed the command. */
  async #send(
    subject: string,
    command: (agent: Agent, process: Process) => Promise<string | undefined>
  ): Promise<boolean> {
    const { agents } = this.#tenants.platform
    if (agents.length === 0) return false
    const [process, agent] = this.#world.random.pick(agents)
    const outcome = await ask([process, agent], async () => (await command(agent, process)) ?? "confirmed")
    this.#world.log("operator", `${subject} at ${process.name}: ${outcome ?? "no response"}`)
    return outcome === "confirmed"
  }
}
