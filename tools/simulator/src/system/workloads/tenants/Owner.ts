/** The operator of a platform, who creates, resizes, deletes and recovers its groups during the faults, and her clients. */
import type { Agent } from "../../entries/platform.ts"
import { unsettledGroup } from "../../promises/replicas.ts"
import type { Process } from "../../world/Process.ts"
import type { World } from "../../world/World.ts"
import { ask } from "../replicas/OnCall.ts"
import type { Tenants } from "./Tenants.ts"

const names = ["t1", "t2"]

/** For this long, a group that is to be recovered has no quorum. */
const outageMillis = 14_000

/** Acts while the world is stormy, and then repeats her last wishes until they are confirmed. */
export class Owner {
  /** The names that should exist in the end, with 3 replicas each. */
  readonly #kept = new Set<string>()
  #isDone = false
  readonly #world: World
  readonly #tenants: Tenants

  constructor(world: World, tenants: Tenants) {
    this.#world = world
    this.#tenants = tenants
  }

  /** What is not yet as she wants it. A recovery leaves stopped replicas behind, which stay. */
  missing(): string | undefined {
    if (!this.#isDone) return "the operator's changes are not confirmed"
    const { hosts } = this.#world
    const goal = { living: [], open: hosts, foreign: new Set<never>() }
    for (const name of names) {
      const group = this.#tenants.platform.groups.get(name)
      const isKept = this.#kept.has(name)
      if (isKept && group === undefined) return `${name} does not exist`
      const left = group?.replicas.find((one) => !isKept || (one.isRunning && !group.rightful.memberOf(one)))
      const problem = left
        ? `${left.name} of ${name} is left over`
        : isKept && group && unsettledGroup(group, 3, goal)
      if (typeof problem === "string") return problem
    }
    return undefined
  }

  async work(): Promise<void> {
    const world = this.#world
    const { random, timeline } = world
    const acts = [
      (name: string) => this.#delete(name),
      (name: string) => this.#recover(name),
      (name: string) => this.#recover(name),
      (name: string) => this.#change("set", name, random.pick([3, 4]))
    ]
    for (await timeline.sleep(3000); world.isStormy; await timeline.sleep(random.between(200, 4000))) {
      const name = random.pick(names)
      await (this.#kept.has(name) ? random.pick(acts)(name) : this.#create(name))
    }
    await timeline.sleep(world.troubleUntilMillis - timeline.now)
    for (const name of names) while (!(await this.#settle(name))) await timeline.sleep(2000)
    this.#isDone = true
  }

  /** Asks agents for the groups' addresses, for as long as the run lasts. */
  async beClients(): Promise<never> {
    const { random, timeline } = this.#world
    for (;;) {
      await timeline.sleep(random.between(100, 1500))
      const [name, { agents }] = [random.pick(names), this.#tenants.platform]
      if (agents.length === 0) continue
      const [process, agent] = random.pick(agents)
      const check = this.#tenants.checkEndpoints(process, name)
      check((await ask([process, agent], () => agent.endpoints(name))) ?? [])
    }
  }

  async #settle(name: string): Promise<boolean> {
    if (!this.#kept.has(name)) return this.#delete(name)
    // An earlier attempt may have had any number of replicas.
    await this.#change("set", name, 3)
    if (!(await this.#create(name))) return false
    const { rightful } = this.#tenants.platform.groups.get(name) ?? {}
    const stopped = rightful?.voters.find((voter) => !voter.isRunning)
    if (stopped === undefined) return rightful?.leader !== undefined && rightful.voters.length >= 3
    // A recovery that was cut off has stopped its survivor.
    await this.#send(name, ({ settle }) =>
      settle(rightful?.leader ? "discard" : "recover", name, stopped.name)
    )
    this.#tenants.platform.rules.discarded.add(stopped)
    return false
  }

  async #create(name: string): Promise<boolean> {
    const isConfirmed = await this.#change("create", name, 3)
    if (isConfirmed) this.#kept.add(name)
    return isConfirmed
  }

  async #delete(name: string): Promise<boolean> {
    this.#kept.delete(name)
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

  /** One voter's machine dies, and the other voters but one hang. They all return. */
  async #recover(name: string): Promise<void> {
    const { platform } = this.#tenants
    const { timeline } = this.#world
    const [survivor, dead, ...hung] = platform.groups.get(name)?.rightful.voters ?? []
    if (survivor === undefined || dead === undefined || !this.#world.hosts.every(({ isOn }) => isOn)) return
    platform.powerOff(dead.host, outageMillis)
    for (const replica of hung) replica.opensAtMillis = timeline.now + outageMillis
    for (let tries = 0; tries < 4; tries++) {
      await timeline.sleep(2000)
      if (await this.#send(name, ({ settle }) => settle("recover", name, survivor.host.name))) return
    }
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
