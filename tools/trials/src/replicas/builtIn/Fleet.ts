/** The machines and groups of one seed: what the trial sees of them, and the faults that it can cause. */
import { globSync } from "node:fs"
import { setTimeout as pause } from "node:timers/promises"

import { type PollTimeout, pollUntil } from "@coterie/tools-engines"

import type { Timeline } from "../../harness/Timeline.ts"
import { type GroupHistory, nodeOf, type Outage } from "../core/brokenPromises.ts"
import { agentVoters } from "../core/planSeed.ts"
import type { Engine } from "../engines.ts"
import { Unsettled } from "../Platform.ts"
import { Tenant } from "../Tenant.ts"
import type {
  AgentRestart,
  BackupReading,
  Direction,
  Ending,
  Healing,
  History,
  LargeMove,
  Noise
} from "./core/judge.ts"
import { diskKindOf, type Fault, isUnattended } from "./core/planSteps.ts"
import { Machine, type Running } from "./Machine.ts"
import { type SeedJob, Site } from "./Site.ts"

/** A group that exists, with its client. */
export interface Group {
  readonly name: string
  readonly tenant: Tenant
  /** The same on every machine. */
  readonly port: number
  wanted: number
}

/** What the trial reads of `GET /v1/replicas`. */
interface Report {
  readonly coordinator: string
  readonly moves: ReadonlyArray<object>
  readonly planned: ReadonlyArray<object>
}

/** Counts round. */
export const itemOf = <A>(items: ReadonlyArray<A>, choice: number): A => items[choice % items.length] as A

const listed = (items: ReadonlyArray<string>): string => items.toSorted().join(", ")

/** Its machines are still off. */
export class Fleet {
  readonly site: Site
  readonly engine: Engine
  readonly timeline: Timeline
  /** Without the retired ones. */
  readonly machines: Array<Machine> = []
  readonly groups: Map<string, Group> = new Map()
  /** Every replica that has ever run, by its URL. The host reuses no port within a seed. */
  readonly seen: Map<string, Running> = new Map()
  readonly endings: Array<Ending> = []
  readonly restarts: Array<AgentRestart> = []
  readonly largeMoves: Array<LargeMove> = []
  readonly healings: Array<Healing> = []
  readonly backups: Array<BackupReading> = []
  readonly noises: Array<Noise> = []
  /** How often the status was ok, and the machines kept its promises. */
  trueStatuses: number = 0
  /** The groups for whose endpoints a client keeps asking each agent. */
  readonly watched: Set<string> = new Set()
  readonly #directions: Array<Direction> = []
  readonly #outages: Array<{ -readonly [Key in keyof Outage]: Outage[Key] }> = []
  readonly #finished: Array<GroupHistory> = []
  readonly #patienceMs: number
  readonly #job: SeedJob
  readonly #condemned = new Set<Machine>()
  readonly #byId = new Map<string, Machine>()

  constructor(job: SeedJob, timeline: Timeline) {
    this.site = new Site(job)
    this.timeline = timeline
    this.engine = { ...this.site.engine, command: async (url) => this.seen.get(url)?.command ?? [] }
    // One slow repair must not end a long run.
    this.#patienceMs = 120_000 + 300 * job.plan.megabytes
    this.#job = job
    while (this.machines.length < (job.plan.hasThreeMachines === true ? 3 : 5)) this.#addMachine(agentVoters)
    setInterval(() => this.#observe(), 500)
  }

  get running(): ReadonlyArray<Running> {
    return this.machines.flatMap(({ replicas }) => replicas)
  }

  get machinesOn(): ReadonlyArray<Machine> {
    return this.machines.filter(({ isUp }) => isUp)
  }

  /** Those that are on, and whose disks work. */
  get soundMachines(): ReadonlyArray<Machine> {
    return this.machines.filter((machine) => machine.isOn && !this.#condemned.has(machine))
  }

  /** Its disk is about to fail, so no voter may stay there. Returns what takes that back. */
  condemn(machine: Machine): () => void {
    this.beginOutage(machine)
    this.#condemned.add(machine)
    return () => void this.#condemned.delete(machine)
  }

  async addSpare(): Promise<void> {
    const spare = this.#addMachine(await this.currentVoters())
    this.timeline.note(`${spare.id} is set up`)
    await this.start(spare)
  }

  /** Switches it off for good, frees its disk, and takes it off the clients' lists. The agents are not told. */
  async retire(machine: Machine): Promise<void> {
    if (machine.isOn) await this.powerOff(machine)
    machine.dataDisk.die()
    this.machines.splice(this.machines.indexOf(machine), 1)
  }

  currentVoters(): Promise<ReadonlyArray<string>> {
    return this.eventually("no agent names the voters", () => this.agentVoters(itemOf(this.machinesOn, 0)))
  }

  /** The voters in the agents' own election, as this machine's agent names them. */
  async agentVoters({ url }: Machine): Promise<ReadonlyArray<string>> {
    const { election } = await this.site.askAgent<{ election: { voters: Array<string> } }>(`${url}/v1/status`)
    return election.voters.toSorted()
  }

  /**
   * Undefined once every group has its wanted voters on sound machines, all of them respond, and a majority confirms a
   * leader.
   */
  async lackOfVoters(): Promise<string | undefined> {
    for (const { name, tenant, wanted } of this.groups.values()) {
      const { voters } = tenant
      const sound = voters.filter((voter) => this.soundMachines.includes(this.machineOf(voter.name)))
      if (sound.length !== wanted || voters.length !== wanted)
        return `${name} has the voters ${listed(voters.map((voter) => voter.name))}`
      await Promise.all(voters.map(({ url }) => this.engine.read(url)))
      await Promise.any(voters.map(({ url }) => this.engine.confirm(url)))
    }
    return undefined
  }

  /** Whether the replica at this URL still has its files. */
  hasData(url: string): boolean {
    return globSync(`${this.seen.get(url)?.home}/${this.engine.vitalFile}`).length > 0
  }

  /** The machine with this id, or the one that holds the replica with this name. */
  machineOf(name: string): Machine {
    return this.#byId.get(nodeOf(name)) as Machine
  }

  start(machine: Machine, { withoutDataDisk = false }: { withoutDataDisk?: boolean } = {}): Promise<void> {
    return machine.start((url) => this.site.askAgent(`${url}/health/startup`), withoutDataDisk)
  }

  /** The machine counts as out until the cluster is next at rest. */
  powerOff(machine: Machine): Promise<void> {
    this.timeline.note(`${machine.id} is off`)
    this.beginOutage(machine)
    return machine.powerOff()
  }

  /** Cuts their power, and boots them again. They count as out until the cluster is next at rest. */
  async cutPower(machines: ReadonlyArray<Machine>): Promise<void> {
    this.timeline.note(`power cut at ${listed(machines.map(({ id }) => id))}`)
    for (const machine of machines) this.beginOutage(machine)
    await Machine.cutPower(machines)
    await Promise.all(machines.map((machine) => this.start(machine)))
    this.timeline.note("the power is back")
  }

  /** Drops the packets between it and the other machines, while clients reach both sides. Returns the repair. */
  cut(machine: Machine): () => void {
    const others = this.machines.filter((other) => other !== machine)
    const repairs = [machine.dropPacketsTo(others), ...others.map((other) => other.dropPacketsTo([machine]))]
    const outage = this.beginOutage(machine)
    return () => {
      for (const repair of repairs) repair()
      outage.toMs = this.timeline.now()
    }
  }

  /** Resolves once the fault is over. */
  async strike(fault: Fault | undefined): Promise<void> {
    if (fault === undefined) return
    const { afterMs, choice, forMs, kind } = fault
    await pause(afterMs)
    const machine = kind === "crash" ? await this.#coordinator() : itemOf(this.machinesOn, choice)
    this.timeline.note(`${kind} at ${machine.id}`)
    if (kind === "cut") await pause(forMs, this.cut(machine)).then((repair) => repair())
    else if (kind === "kill") {
      this.beginOutage(machine)
      for (const { pid } of machine.replicas.slice(0, 1)) process.kill(pid, "SIGKILL")
    } else {
      await (kind === "crash" ? machine.crashAgent() : this.powerOff(machine))
      await pause(forMs)
      await this.start(machine)
    }
    this.timeline.note(`the ${kind} is over`)
  }

  /** As `enter`. In a seed with power cuts, all machines then lose their power. */
  async command(line: string, choice: number): Promise<Machine> {
    const at = await this.enter(line, choice)
    if (this.#job.plan.hasPowerCuts === true) await this.cutPower(this.machinesOn)
    return at
  }

  /** Types the command at one machine after the other, until it has done its work. Gives the machine that said so. */
  async enter(line: string, choice: number): Promise<Machine> {
    let attempt = choice
    return this.eventually(`coterie ${line} did not succeed`, async () => {
      const machine = itemOf(this.machinesOn, attempt++)
      const note = (text: string) => this.timeline.note(`${machine.id}$ coterie ${line}: ${text}`)
      note("begins")
      const { code, output } = await machine.coterie(line)
      note(`exits with ${String(code)}\n${output}`)
      // An attempt whose response was lost may have deleted the group, or begun its recovery.
      const isDone =
        code === 0 ? !/under way|still copying/.test(output) : /delete/.test(line) && /there is no group/.test(output)
      if (isDone) return machine
      await pause(1000)
      throw new Error(output)
    })
  }

  /** Starts a client for a group that has just been created. */
  async adopt(name: string, at: Machine): Promise<Group> {
    const voters = await this.eventually(`${name} cannot be used`, async () => {
      const replicas = await this.replicasOf(name, at)
      await this.site.addUsers(replicas[0]?.url ?? "")
      await this.site.addSchema(replicas[0]?.url ?? "", name)
      return replicas
    })
    const { port } = await this.eventually(`${name} has no address`, () =>
      this.site.askAgent<{ port: number }>(`${at.url}/v1/groups/${name}/address`)
    )
    // The client never asks again. Its operator only keeps its list of machines current.
    const address = () => this.machines.map(({ url }) => url.replace(/\d+$/, String(port)))
    // A successor's writes differ from those of the deleted group.
    const lives = this.endings.filter(({ group }) => group === name).length
    const founding = { group: name + "+".repeat(lives), flags: this.site.flags, voters, address }
    const group = { name, port, tenant: new Tenant(founding, this.engine, this.timeline), wanted: 3 }
    this.groups.set(name, group)
    return group
  }

  async audit(): Promise<void> {
    await Promise.all([...this.groups.values()].map(({ tenant }) => tenant.audit()))
  }

  /** Stops its client, after a last audit. */
  async release({ name, tenant }: Group): Promise<void> {
    this.#finished.push(await tenant.finish())
    this.groups.delete(name)
  }

  /** What this machine's agent tells a client. */
  async direction({ id: node, url }: Machine, group: string): Promise<Direction> {
    type Answer = { id?: string; endpoints: Array<{ url: string }> }
    const askedMs = this.timeline.now()
    const { endpoints, id } = await this.site
      .askAgent<Answer>(`${url}/v1/groups/${group}/endpoints`)
      .catch((error: Error): Answer | Promise<never> =>
        /: 404 .*there is no group/.test(error.message) ? { endpoints: [] } : Promise.reject(error)
      )
    return { node, group, askedMs, id, urls: endpoints.map((endpoint) => endpoint.url) }
  }

  /** The replicas to which this machine's agent sends a client. Rejects if there is none. */
  async replicasOf(group: string, at: Machine): Promise<ReadonlyArray<Running>> {
    const { urls } = await this.direction(at, group)
    const replicas = urls.flatMap((url) => this.seen.get(url) ?? [])
    if (replicas.length === 0) throw new Error(`${at.id} gives the endpoints [${listed(urls)}]`)
    return replicas
  }

  /**
   * Waits until every group is whole, only their voters run, every agent sends clients to those, and Coterie has
   * nothing left to do.
   */
  async settle(): Promise<void> {
    await this.until("the cluster did not come to rest", () => this.#unrest())
    for (const outage of this.#outages) outage.toMs = Math.min(outage.toMs, this.timeline.now())
    this.timeline.note(`at rest: ${this.machines.map(({ id, replicas }) => `${id} ${replicas.length}`).join(", ")}`)
  }

  /** Stops all clients. */
  async finish(unsettled: string | undefined): Promise<History> {
    await Promise.all([...this.groups.values()].map((group) => this.release(group)))
    const { backups, endings, healings, largeMoves, noises, restarts } = this
    const groups = this.#finished
    const outages = this.#outages
    const directions = this.#directions
    const moves = this.seen.size
    return {
      groups,
      outages,
      join: undefined,
      moves,
      unsettled,
      directions,
      endings,
      restarts,
      largeMoves,
      healings,
      backups,
      noises,
      trueStatuses: this.trueStatuses
    }
  }

  /** Repeats the request until it succeeds. */
  async eventually<A>(failure: string, request: () => Promise<A>): Promise<A> {
    let result: A | undefined
    await this.until(failure, async () => void (result = await request()))
    return result as A
  }

  /** A failure also says what the coordinator is doing. */
  async until(failure: string, look: () => Promise<string | undefined>): Promise<void> {
    await pollUntil(look, { timeoutMillis: this.#patienceMs, intervalMillis: 500 }).catch(
      async ({ reason }: PollTimeout) => {
        this.timeline.note(`the coordinator reports ${await this.#report().then(JSON.stringify, String)}`)
        this.timeline.note((await itemOf(this.machinesOn, 0).coterie("status")).output)
        throw new Unsettled(`${failure}: ${reason}`)
      }
    )
  }

  async #unrest(): Promise<string | undefined> {
    const voters = new Set<string>()
    for (const { name, tenant, wanted } of this.groups.values()) {
      const { members } = tenant
      if (members === undefined || this.timeline.now() - members.askedMs > 5000) return `${name} has no majority`
      const names = [...members.voters, ...members.learners]
      if (new Set(members.voters.map(nodeOf)).size !== wanted || names.length !== wanted)
        return `${name} has the members ${listed(names)}`
      for (const { url } of tenant.voters) voters.add(url)
    }
    // A host whose disk has failed cannot record a stop, so it gets no such order.
    const running = this.soundMachines.flatMap(({ replicas }) => replicas)
    const stray = running.find(({ url }) => !voters.has(url))
    if (stray !== undefined) return `${stray.name} of ${stray.group} still runs`
    if (running.length !== voters.size) return `${running.length} processes run for ${voters.size} voters`
    for (const machine of this.machinesOn)
      for (const [name, { tenant }] of this.groups) {
        const { urls } = await this.direction(machine, name)
        if (listed(urls) !== listed(tenant.voters.map(({ url }) => url)))
          return `${machine.id} sends clients of ${name} to [${listed(urls)}]`
      }
    const { moves, planned } = await this.#report()
    return moves.length + planned.length === 0 ? undefined : "the coordinator is not done"
  }

  #report(): Promise<Report> {
    return this.site.askAgent<Report>(`${this.machinesOn[0]?.url}/v1/replicas`)
  }

  async #coordinator(): Promise<Machine> {
    const { coordinator } = await this.eventually("the agents have no coordinator", () => this.#report())
    return this.machineOf(coordinator)
  }

  #addMachine(voters: ReadonlyArray<string>): Machine {
    const { coterie, folder, plan } = this.#job
    const machine = new Machine(`n${this.#byId.size + 1}`, folder, coterie)
    const megabytes = 500 * (plan.groups + 1)
    const hasOneDisk = plan.hasThreeMachines === true
    if (hasOneDisk || plan.hasPowerCuts === true || plan.steps.some(({ kind }) => kind === "hungDisk"))
      machine.addSystemDisk(megabytes, hasOneDisk ? diskKindOf(plan) : {})
    if (!hasOneDisk && isUnattended(plan)) machine.addDataDisk(megabytes, diskKindOf(plan))
    this.machines.push(machine)
    this.#byId.set(machine.id, machine)
    this.site.install(machine, voters)
    void this.#keepAsking(machine)
    return machine
  }

  /** It lasts until the cluster is next at rest. */
  beginOutage({ id }: Machine): { toMs: number } {
    const outage = { node: id, fromMs: this.timeline.now(), toMs: Number.MAX_SAFE_INTEGER }
    this.#outages.push(outage)
    return outage
  }

  async #keepAsking(machine: Machine): Promise<void> {
    for (;;) {
      await pause(1000)
      for (const name of machine.isOn ? this.watched : [])
        this.#directions.push(...[await this.direction(machine, name).catch(() => [])].flat())
    }
  }

  #observe(): void {
    for (const replica of this.running) this.seen.set(replica.url, replica)
    for (const { name, tenant } of this.groups.values())
      tenant.observe(
        [...this.seen.values()].filter(({ group }) => group === name),
        ({ name, url }) =>
          !this.machineOf(name).hasLostData && (this.machineOf(name).hasStalledDisk || this.hasData(url))
      )
  }
}
