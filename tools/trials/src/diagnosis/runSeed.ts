/** One seed, phase by phase. It only records; `brokenDemands` judges. Each wait ends as soon as its demand is decided. */
import { setTimeout as pause } from "node:timers/promises"

import type { Finding } from "@coterie/election"
import type { TlsFiles } from "@coterie/tools-engines"

import { linesOf, runCommand } from "../harness/runCommand.ts"
import type { Timeline } from "../harness/Timeline.ts"
import { demand, retry } from "../harness/waiting.ts"
import { Client } from "./Client.ts"
import { expectsService, failedFor, names, outageMillis, recoveryMillis } from "./core/brokenDemands.ts"
import type { History, Injected, Look, LookAtHurt, Remedy, Stop } from "./core/History.ts"
import type { Plan } from "./core/planSeed.ts"
import type { Coterie, Verdict } from "./Coterie.ts"
import type { Engine, Fault, Servers } from "./Engine.ts"
import type { Server } from "./Server.ts"

/** An agent has this long to name a fault. It calls a copy that stays behind a problem after 30 s. */
const namingMillis = 45_000
/** After a yes, the client must work again within this time. NATS may need several elections of 4 to 9 s each. */
const failOverMillis = 30_000

/** What a run works with. */
export interface RunParts {
  readonly engine: Engine
  readonly plan: Plan<Fault>
  readonly servers: Servers
  readonly coterie: Coterie
  /** The servers that get an agent. */
  readonly withAgent: ReadonlyArray<Server>
  readonly untrusted: TlsFiles
  readonly timeline: Timeline
}

/** Starts the cluster and its agents, and takes them through the plan. */
export const runSeed = async (parts: RunParts): Promise<History> => {
  const { coterie, engine, servers, timeline, withAgent } = parts
  await Promise.all(servers.map((server) => server.start()))
  await retry(() => engine.prepare(servers))
  await retry(() => engine.settle(servers))
  coterie.startAgents(withAgent)
  const client = new Client(engine.data, servers, timeline)
  demand(await client.worksWithin(60_000), "the client does not work on the new cluster")
  return new Run(parts, client).toEnd()
}

const lacks = ({ findings }: Look, { code, members }: Finding) =>
  !findings.some((found) => found.level !== "note" && found.code === code && found.members.join() === members.join())

/** A copy may still be catching up after the last kill, so a no for such a reason is asked again, as `--wait` would. */
const settled = async (ask: () => Promise<Verdict>, tries = 6): Promise<Verdict["stop"]> => {
  const { stop } = await ask()
  const mayPass = stop.answer?.isOk === false && !/(would|may) stop/.test(stop.said)
  return mayPass && tries > 1 ? pause(2000).then(() => settled(ask, tries - 1)) : stop
}

class Run {
  readonly #parts: RunParts
  readonly #client: Client
  readonly #looks: Array<Look> = []
  readonly #remedies: Array<Remedy> = []
  readonly #stops: Array<Stop> = []
  #faults: ReadonlyArray<Injected> = []
  #phase: Look["phase"] = "changing"

  constructor(parts: RunParts, client: Client) {
    this.#parts = parts
    this.#client = client
  }

  async toEnd(): Promise<History> {
    const { engine, servers, timeline } = this.#parts
    await this.#watchHealthy()
    const repairs = await this.#inject()
    const { complaints, looksAtHurt, spare, verdict } = await this.#diagnose()
    const running = servers.filter(({ isRunning }) => isRunning).map(({ name }) => name)
    this.#enter("changing")
    await this.#runRemedies(verdict.findings)
    // During a fault, a no may be mere caution, so only a yes can be proved wrong.
    const yes = [verdict, ...looksAtHurt].find(({ stop }) => stop.answer?.isOk === true)
    const failsAnyway = this.#faults.some(({ refusesWrites }) => refusesWrites === true)
    const killsSpare = this.#remedies.length === 0 && yes !== undefined && !failsAnyway
    if (killsSpare) await this.#prove(`check --without ${spare.name} during the faults`, [spare], yes.stop)
    await Promise.all([...repairs.map(async (repair) => repair()), killsSpare && spare.start()])
    await retry(() => engine.settle(servers))
    const repairedAt = timeline.now()
    await this.#watchRecovery(repairedAt)
    await this.#stopUntilNo()
    const { rounds } = this.#client
    return {
      faults: this.#faults,
      running,
      complaints,
      repairedAt,
      rounds,
      looks: this.#looks,
      looksAtHurt,
      remedies: this.#remedies,
      stops: this.#stops
    }
  }

  async #watchHealthy(): Promise<void> {
    // The agents start and elect their leader.
    await this.#statusUntil(({ isOk }) => isOk, 40_000)
    this.#enter("healthy")
    await this.#check()
    await this.#status()
  }

  async #inject(): Promise<ReadonlyArray<() => unknown>> {
    const { engine, plan, servers, timeline, untrusted } = this.#parts
    const { followers, leader } = await engine.roles(servers)
    const repairs: Array<() => unknown> = []
    for (const [index, { inject, name, needsZones = false }] of plan.faults.entries()) {
      const hurt = servers.filter((server) => this.#isHurt(server))
      const follower = followers.filter((server) => !hurt.includes(server)).at(-index) as Server
      const { repair, ...harm } = await inject({ servers, leader, follower, hurt, untrusted })
      timeline.note(`fault: ${name} ${harm.members.join(" ")}`)
      this.#faults = [...this.#faults, { name, needsAgents: needsZones && !engine.hasZones, ...harm }]
      repairs.push(repair)
    }
    this.#enter("sick")
    return repairs
  }

  /**
   * Waits until the agent names the faults, and the client works or has failed for 10 s. Then `check` and the engine's
   * own tools look.
   */
  async #diagnose() {
    const { engine, plan, servers, timeline } = this.#parts
    const namesAll = (look: Look) => this.#faults.every((fault) => names(look, fault))
    const start = timeline.now()
    await this.#statusUntil((look) => {
      const { rounds } = this.#client
      const latest = rounds.filter(({ from }) => from >= start).slice(-6)
      const works = latest.length === 6 && latest.every(({ error }) => error === undefined)
      return namesAll(look) && (works || failedFor(rounds, look.from) > outageMillis)
    }, namingMillis)
    const candidates = plan.stopOrder.map((index) => servers[index] as Server)
    const spare = candidates.find((server) => !this.#isHurt(server)) ?? servers[0]
    const asked = await this.#check([spare])
    // `--without` ends with a usage error if Coterie does not know the member by that name.
    const verdict = asked.stop.answer === undefined ? await this.#check() : asked
    const looksAtHurt = await this.#checkAtHurt(asked.stop.answer === undefined ? [] : [spare])
    const complaints = await engine.complaints(servers, this.#entry())
    for (const line of complaints) timeline.note(`own tools: ${line}`)
    await this.#status()
    return { complaints: complaints.map((line) => this.#withOurNames(line)), looksAtHurt, spare, verdict }
  }

  /** An operator often asks the very member that seems to be sick. */
  async #checkAtHurt(without: ReadonlyArray<Server>): Promise<ReadonlyArray<LookAtHurt & Verdict>> {
    const { coterie, servers, timeline } = this.#parts
    const hurt = servers.filter((server) => server.isRunning && this.#isHurt(server) && server !== this.#entry())
    const looks: Array<LookAtHurt & Verdict> = []
    for (const server of hurt.slice(0, 2)) {
      const from = timeline.now()
      const verdict = await coterie.check(server, without)
      timeline.note(`check at ${server.name}: ${verdict.isOk ? "ok" : verdict.said}`)
      looks.push({
        source: "check",
        phase: "sick",
        from,
        to: timeline.now(),
        member: server.name,
        ...verdict
      })
    }
    return looks
  }

  async #runRemedies(findings: ReadonlyArray<Finding>): Promise<void> {
    const urgent = findings.filter(({ level }) => level !== "note")
    const outages = urgent.filter(({ level }) => level === "outage")
    const mendsOutages = outages.length > 0 && outages.every(({ command }) => command !== undefined)
    const ran: Array<{ finding: Finding; command: string; error: string | undefined }> = []
    for (const finding of urgent) {
      const { command } = finding
      if (command === undefined || ran.some((earlier) => earlier.command === command)) continue
      const outcome = await runCommand(["sh", "-c", command])
      const output = linesOf(outcome).join(" | ").slice(-400)
      this.#parts.timeline.note(`remedy: ${command} -> ${outcome.code} ${output}`)
      ran.push({
        finding,
        command,
        error: outcome.code === 0 ? undefined : `exit code ${outcome.code}: ${output}`
      })
    }
    if (ran.length === 0) return
    const [isServed, look] = await Promise.all([
      mendsOutages ? this.#client.worksWithin(recoveryMillis) : undefined,
      this.#statusUntil(
        (look) => ran.every(({ error, finding }) => error !== undefined || lacks(look, finding)),
        recoveryMillis
      )
    ])
    for (const { command, error, finding } of ran)
      this.#remedies.push({ command, error, isFindingGone: lacks(look, finding), isServed })
  }

  async #watchRecovery(repairedAt: number): Promise<void> {
    this.#enter("repaired")
    const isDecided = ({ from, isOk }: Look) => isOk || from >= repairedAt + recoveryMillis
    const [works] = await Promise.all([this.#client.worksWithin(60_000), this.#statusUntil(isDecided, Infinity)])
    demand(works, `the trial's repair did not work: ${this.#client.rounds.at(-1)?.error}`)
    while (!isDecided(await this.#check())) await pause(3000)
    this.#enter("changing")
  }

  /** Asks about members and kills them, whatever the answer, until the client fails. The agent and `check` take turns. */
  async #stopUntilNo(): Promise<void> {
    const { coterie, engine, plan, servers, withAgent } = this.#parts
    const knowsZones = engine.hasZones || withAgent.length > 1
    for (const [step, index] of plan.stopOrder.entries()) {
      const server = servers[index] as Server
      if (!server.isRunning) continue
      const kind = step > 0 ? "node" : plan.firstStop === "zone" && !knowsZones ? "host" : plan.firstStop
      const victims = kind === "node" ? [server] : servers.filter((other) => other[kind] === server[kind])
      const selection = kind === "node" ? [coterie.nameOf(server)] : [`--${kind}`, server[kind]]
      const asksAgent = step % 2 === 0
      const stop = await settled(() => (asksAgent ? coterie.okToStop(selection) : this.#check(victims)))
      const question = `${asksAgent ? "ok-to-stop" : "check --without"} ${selection.join(" ")}`
      if (!(await this.#prove(question, victims, stop)) || stop.answer === undefined) return
    }
  }

  async #prove(question: string, victims: ReadonlyArray<Server>, stop: Verdict["stop"]): Promise<boolean> {
    this.#parts.timeline.note(`${question}: ${stop.answer?.isOk === true ? "yes" : `no: ${stop.said}`}`)
    await Promise.all(victims.map((server) => server.kill()))
    const isServed = await this.#client.worksWithin(expectsService(stop) ? failOverMillis : outageMillis + 500)
    // This is an outage too, so "ok" would be wrong.
    if (!isServed) await this.#status().then(() => this.#client.worksWithin(0))
    this.#stops.push({ question, killed: victims.map(({ name }) => name), ...stop, isServed })
    return isServed
  }

  async #statusUntil(isDecided: (look: Look) => boolean, millis: number): Promise<Look> {
    for (const end = this.#parts.timeline.now() + millis; ; await pause(1000)) {
      const look = await this.#status()
      if (isDecided(look) || look.from >= end) return look
    }
  }

  #status() {
    return this.#look("status", () => this.#parts.coterie.status())
  }

  #check(without: ReadonlyArray<Server> = []) {
    return this.#look("check", () => this.#parts.coterie.check(this.#entry(), without))
  }

  async #look(source: Look["source"], ask: () => Promise<Verdict>): Promise<Look & Verdict> {
    const { timeline } = this.#parts
    const from = timeline.now()
    const look = { source, phase: this.#phase, from, ...(await ask()), to: timeline.now() }
    if (source === "check" || this.#looks.findLast((last) => last.source === source)?.said !== look.said)
      timeline.note(`${source}: ${look.isOk ? "ok" : look.said}`)
    this.#looks.push(look)
    return look
  }

  #enter(phase: Look["phase"]): void {
    this.#phase = phase
    this.#parts.timeline.note(`-- ${phase}`)
  }

  #isHurt({ name }: Server): boolean {
    return this.#faults.some(({ members }) => members.includes(name))
  }

  /** An operator whose first address fails tries another. */
  #entry(): Server {
    const running = this.#parts.servers.filter(({ isRunning }) => isRunning)
    return running.find((server) => !this.#isHurt(server)) ?? running[0] ?? this.#parts.servers[0]
  }

  #withOurNames(line: string): string {
    return this.#parts.servers.reduce(
      (text, { aliases, name }) => aliases.reduce((renamed, alias) => renamed.replaceAll(alias, name), text),
      line
    )
  }
}
