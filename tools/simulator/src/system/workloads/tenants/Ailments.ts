/**
 * A voter keeps responding, although it is damaged or cut off. It must lose its clients, leave no backup, and be
 * replaced. Signs that prove nothing must cost no replica its port, and set no mark.
 */
import type { EngineReading, Finding } from "@coterie/election"
import type { Decision, ReplicaHost } from "@coterie/rebalancer"

import type { Surroundings } from "../../entries/platform.ts"
import type { Host } from "../../world/Host.ts"
import type { World } from "../../world/World.ts"
import type { Replica } from "../replicas/Cluster.ts"
import type { Group } from "../replicas/Group.ts"
import { ask } from "../replicas/OnCall.ts"
import type { Platform } from "../replicas/Platform.ts"
import { untilHealed } from "./Breakdowns.ts"
import type { Ports } from "./Ports.ts"

const kinds = ["corruptFile", "snapshotOnFullDisk", "twoSigns", "cut", "cut", "allDisksFull", "bareDifference"] as const

type Kind = (typeof kinds)[number]
type Sign = NonNullable<Finding["evidence"]>["kind"]

/** What the engine shows of the victim. Only a corrupt file and the host's word about a snapshot are physical evidence. */
const signsOf: Record<Kind, ReadonlyArray<Sign>> = {
  corruptFile: ["corrupt"],
  snapshotOnFullDisk: [],
  twoSigns: ["failedWrites", "differs"],
  cut: [],
  allDisksFull: ["failedWrites", "differs"],
  bareDifference: ["differs"]
}

const backupEveryMillis = 8000

/** Enough for a backup and its inspections, or for a poll and 10 s without a leader. */
const noticeMillis = 25_000

const marksOf = ({ name }: Host): string => `/state/app/${name}/marks.json`

/** At most one ailment in a run. */
export class Ailments {
  readonly #world: World
  readonly #platform: Platform
  readonly #ports: Ports
  readonly #wereFull = new Set<Host>()
  #victim: Replica | undefined
  #signs: ReadonlyArray<Sign> = []
  #hasBadSnapshot = false

  constructor(world: World, platform: Platform, ports: Ports) {
    this.#world = world
    this.#platform = platform
    this.#ports = ports
  }

  /** Call it while all groups are whole. */
  async strike(groups: ReadonlyArray<Group>): Promise<void> {
    const { hosts, random, seed } = this.#world
    await this.#untilPortsOpen(groups)
    // A draw this late would change with every change of the product, and a test's seed would lose its ailment.
    const kind = kinds[seed % kinds.length] ?? "cut"
    const group = random.pick(groups)
    const victim = random.pick(group.rightful.voters)
    const { voters } = group.rightful
    this.#world.log("accident", `${kind}: ${victim.name} of ${victim.group}`)
    // A quick rebuild would close the port too, and hide a mark that has no effect.
    if (kind !== "cut") await this.#decide({ _tag: "pause", untilMillis: victim.host.wallMillis() + 86_400_000 })
    this.#victim = victim
    this.#signs = signsOf[kind]
    this.#hasBadSnapshot = kind === "snapshotOnFullDisk"
    if (this.#hasBadSnapshot || kind === "twoSigns") this.#wereFull.add(victim.host)
    if (kind === "allDisksFull") for (const host of hosts) this.#wereFull.add(host)
    if (kind === "allDisksFull" || kind === "bareDifference" || kind === "twoSigns")
      return this.#throughout(noticeMillis, "falseAlarm", () => {
        if (hosts.some((host) => host.disk.files.get(marksOf(host))?.text.includes('"damaged"') === true))
          return `after ${kind}, a replica is marked as damaged`
        const shut = voters.find((voter) => !this.#ports.serves(voter))
        return shut && `after ${kind}, ${shut.name} has lost its clients`
      })
    await (kind === "cut" ? this.#cut(victim) : this.#damage(victim, group))
    await untilHealed(this.#world, groups, kind)
    await this.#untilPortsOpen(groups)
  }

  /** Adds ports, backups and the signs of damage to what an agent finds. */
  affect({ engine, host, ...rest }: Surroundings, machine: Host): Surroundings {
    return {
      ...rest,
      engine: {
        ...engine,
        inspect: (group, readsData) => this.#withSigns(engine.inspect(group, readsData), readsData)
      },
      host: {
        ...host,
        diskFaults: async () => ({
          isHung: false,
          timesFull: Number(this.#wereFull.has(machine)),
          damaged:
            this.#hasBadSnapshot && this.#victim?.host === machine
              ? [
                  {
                    group: this.#victim.group,
                    name: this.#victim.name,
                    reason: "its snapshot may lack writes"
                  }
                ]
              : []
        }),
        forwarder: this.#ports.forwarderOn(machine),
        backups: this.#backupsOf(host, machine)
      }
    }
  }

  /** It ends before, during or after the rebuild. */
  async #cut(victim: Replica): Promise<void> {
    const { network, random, timeline } = this.#world
    const closedMillis = random.between(1000, 30_000)
    network.cut((from, to) => from === victim.host || to === victim.host, noticeMillis + closedMillis)
    await timeline.sleep(noticeMillis)
    await this.#throughout(closedMillis, "isolatedServes", () => this.#service(victim))
  }

  /** A reboot may erase every sign, and the machine's own marks, before the rebuild is done. */
  async #damage(victim: Replica, { rightful }: Group): Promise<void> {
    const { random } = this.#world
    const { host } = victim
    victim.flaw = "damaged"
    await this.#within(noticeMillis, "damagedServes", () => this.#service(victim))
    if (random.chance(0.5) && rightful.voters.includes(victim)) {
      await this.#world.timeline.sleep(100)
      this.#signs = []
      this.#hasBadSnapshot = false
      this.#wereFull.clear()
      this.#platform.powerOff(host, random.between(500, 3000))
      host.disk.replace(marksOf(host), undefined)
    }
    await this.#throughout(10_000, "damagedServes", () => this.#service(victim))
    await this.#decide({ _tag: "resume" })
  }

  async #decide(decision: Decision): Promise<void> {
    const { random, timeline } = this.#world
    while ((await ask(random.pick(this.#platform.agents), ({ decide }) => decide(decision))) !== true)
      await timeline.sleep(1000)
  }

  #service(victim: Replica): string | undefined {
    return this.#ports.serves(victim) ? `${victim.name} of ${victim.group} takes clients` : undefined
  }

  #untilPortsOpen(groups: ReadonlyArray<Group>): Promise<void> {
    return this.#within(noticeMillis, "portClosed", () => {
      const shut = groups.flatMap(({ rightful }) => rightful.voters).find((one) => !this.#ports.serves(one))
      return shut && `the sound voter ${shut.name} of ${shut.group} takes no clients`
    })
  }

  async #within(millis: number, rule: string, problem: () => string | undefined): Promise<void> {
    const { timeline } = this.#world
    for (const endMillis = timeline.now + millis; problem() !== undefined; await timeline.sleep(100))
      if (timeline.now > endMillis) return this.#world.violate(rule, `after ${millis} ms, ${problem()}`)
  }

  async #throughout(millis: number, rule: string, problem: () => string | undefined): Promise<void> {
    const { timeline } = this.#world
    for (const endMillis = timeline.now + millis; timeline.now < endMillis; await timeline.sleep(100))
      if (problem() !== undefined) return this.#world.violate(rule, `${problem()}`)
  }

  /** Only the counters of failed writes need no reading of the data. */
  #withSigns(reading: EngineReading, readsData: boolean): EngineReading {
    const name = this.#victim?.name ?? ""
    const compared = reading.groups.flatMap(({ copies }) =>
      copies.flatMap(({ member, state }) => (state === "current" ? member : []))
    )
    if (!compared.includes(name)) return reading
    const findingOf = (kind: Sign): Finding => ({
      code: `simulated.${kind}`,
      level: "problem",
      members: [name],
      summary: `${name} shows the sign ${kind}`,
      impairs: "copy",
      evidence: { kind, witnesses: compared.filter((member) => member !== name) }
    })
    return {
      ...reading,
      findings: this.#signs.filter((kind) => readsData || kind === "failedWrites").map(findingOf)
    }
  }

  /** The schedule begins with the ailment, so the first backups race against its discovery. */
  #backupsOf(host: ReplicaHost["Service"], machine: Host): Backups {
    const files: Array<Awaited<ReturnType<Backups["take"]>>> = []
    return {
      status: async () => ({
        schedules: this.#victim ? [{ profile: "default", everyMs: backupEveryMillis }] : []
      }),
      list: async () => files,
      take: async ({ group, name }, approve) => {
        const id = (await host.list()).find((one) => one.name === name)?.spec?.id ?? ""
        const verdict = await approve?.({})
        if (name === this.#victim?.name && (this.#victim.flaw !== undefined || this.#signs.includes("differs")))
          this.#world.violate("damagedBackup", `a backup of the damaged ${name} of ${group} appears`)
        const file = {
          ...verdict,
          group,
          id,
          name: `${name}_${files.length}`,
          replica: name,
          takenAt: machine.wallMillis(),
          expiresAt: Infinity,
          sizeBytes: 1,
          isOwn: true
        }
        files.push(file)
        return file
      },
      read: async function* (name) {
        yield Buffer.from(name)
      },
      prune: async () => {}
    }
  }
}

type Backups = NonNullable<ReplicaHost["Service"]["backups"]>
