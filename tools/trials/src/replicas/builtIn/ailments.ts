/**
 * Faults after which a replica still accepts connections, so that only its health keeps clients and backups away. No
 * command follows.
 */
import { execFileSync } from "node:child_process"
import { once } from "node:events"
import fs from "node:fs"
import { connect } from "node:net"
import { setTimeout as pause } from "node:timers/promises"

import { longestGap } from "../../harness/latencies.ts"
import { replaceAfterMs } from "../core/planSeed.ts"
import { lackOfVotes } from "./accidents.ts"
import { valuesIn } from "./auditBackups.ts"
import type { AilmentKind, Plan } from "./core/planSteps.ts"
import { type Fleet, type Group, itemOf } from "./Fleet.ts"
import { fillBriefly } from "./fullDisks.ts"
import { addressOf, type Machine, type Running } from "./Machine.ts"
import { witness } from "./witness.ts"

interface Scene {
  readonly fleet: Fleet
  readonly plan: Plan
  readonly group: Group
  readonly machine: Machine
  readonly victim: Running
}

interface Course {
  /** For the report. */
  readonly effect: string
  /** The victim must leave the group. */
  readonly isDamaged?: boolean
  /** Ends a fault that lasts. The port must close before that. */
  readonly repair?: () => void
}

const pageBytes = 4096

/** Enough to fill several pages, so that later writes leave the first one alone. */
const coldValues = 100

const fileOf = ({ home }: Running, pattern: string): string => itemOf(fs.globSync(`${home}/${pattern}`), 0)

/** The replica may drop writes, so the audit after this step shows whether its log was replayed. */
const fillDisk = async ({ fleet, machine }: Scene): Promise<Course> => {
  await fillBriefly(fleet, [machine])
  return { effect: "its disk was full" }
}

/** Zeroes the page with one of the first writes, and the older copies of that page. */
const damagePage = async ({ fleet, group, victim }: Scene): Promise<Course> => {
  const file = fileOf(victim, fleet.engine.databaseFile)
  const value = itemOf(group.tenant.acknowledged(), 10)
  const bytes = fs.readFileSync(file)
  const descriptor = fs.openSync(file, "r+")
  // A disk's fault leaves the file's time as it is, and rqlite compares that to the nanosecond.
  const time = execFileSync("stat", ["--printf=%y", file], { encoding: "utf8" })
  for (let at = 0; at < bytes.length; at += pageBytes)
    if (valuesIn(bytes.subarray(at, at + pageBytes)).includes(value))
      fs.writeSync(descriptor, Buffer.alloc(pageBytes), 0, pageBytes, at)
  fs.closeSync(descriptor)
  execFileSync("touch", ["--date", time, file])
  return { effect: `it lost the page with ${value}`, isDamaged: true }
}

const killRepeatedly = async ({ fleet, group, machine, victim }: Scene): Promise<Course> => {
  for (let kills = 0; kills < 3; kills++) {
    for (const { pid, url } of machine.replicas) if (url === victim.url) process.kill(pid, "SIGKILL")
    await pause(2000)
    await fleet.eventually(`${victim.name} was not started again`, () => fleet.engine.read(victim.url))
  }
  await fleet.until(`${victim.name} is not shown as unstable`, async () => {
    type Shown = { health?: Array<{ name: string; state: string }> }
    const { health = [] } = await fleet.site.askAgent<Shown>(`${machine.url}/v1/groups/${group.name}`)
    return health.some(({ name, state }) => name === victim.name && state === "unstable")
      ? undefined
      : JSON.stringify(health)
  })
  return { effect: "it was shown as unstable" }
}

const stallDevice = async ({ machine }: Scene): Promise<Course> => ({
  effect: "the device of its data stalled",
  repair: machine.dataDisk.stall()
})

const ailments: Record<AilmentKind, (scene: Scene) => Promise<Course>> = {
  brieflyFullDisk: fillDisk,
  failedCommits: (scene) => {
    scene.group.tenant.usesOnlyTransactions = true
    return fillDisk(scene).finally(() => (scene.group.tenant.usesOnlyTransactions = false))
  },
  damagedPage: damagePage,
  repeatedKills: killRepeatedly,
  hungDisk: async ({ machine }) => ({
    effect: "its data and its agent's state hung",
    repair: machine.freezeDisks()
  }),
  stalledExt4: stallDevice,
  stalledXfs: stallDevice,
  cutOff: async ({ fleet, machine }) => ({ effect: "only clients reached it", repair: fleet.cut(machine) })
}

const refuses = ({ id }: Machine, { port }: Group): Promise<boolean> => {
  const socket = connect(port, addressOf(id))
  return once(socket, "connect", { signal: AbortSignal.timeout(2000) })
    .then(
      () => false,
      (error) => String(error).includes("ECONNREFUSED")
    )
    .finally(() => socket.destroy())
}

const untilPortsOpen = ({ fleet, group }: Scene): Promise<void> =>
  fleet.until(`a port of ${group.name} stays closed`, async () => {
    for (const { name } of group.tenant.voters) if (await refuses(fleet.machineOf(name), group)) return name
    return undefined
  })

/** Resolves with the time at which the groups were whole. */
const untilWhole = async ({ fleet, group, victim }: Scene, { effect, isDamaged = false }: Course) => {
  await fleet.until(`${victim.name} was not repaired after ${effect}`, async () =>
    isDamaged && group.tenant.voters.some(({ url }) => url === victim.url) ? "it still votes" : fleet.lackOfVoters()
  )
  return fleet.timeline.now()
}

/**
 * With a spare, the fault lasts until the replica is rebuilt there. Without one, it lasts long enough to tempt the
 * agents.
 */
const outlast = async (scene: Scene, course: Course): Promise<number> => {
  const { fleet, group, machine, plan } = scene
  const pardon = fleet.condemn(machine)
  const staysClosed = async () => {
    await fleet.until(`the port of ${machine.id} stays open`, async () =>
      (await refuses(machine, group)) ? undefined : course.effect
    )
    for (const endMs = fleet.timeline.now() + 2.5 * replaceAfterMs; fleet.timeline.now() < endMs; await pause(200))
      if (!(await refuses(machine, group)))
        throw new Error(`the port of ${machine.id} opened again while ${course.effect}`)
  }
  const rebuilt = plan.hasThreeMachines === true ? undefined : untilWhole(scene, course)
  const [wholeMs] = await Promise.all([rebuilt, staysClosed()]).finally(course.repair)
  fleet.timeline.note(`the fault of ${machine.id} is over`)
  pardon()
  return wholeMs ?? untilWhole(scene, course)
}

const fillsDisk = (kind: AilmentKind): boolean => kind === "brieflyFullDisk" || kind === "failedCommits"

const stallsDevice = (kind: AilmentKind): boolean => kind === "stalledExt4" || kind === "stalledXfs"

/** A leader with a full disk reports its failures to the client, so only a follower can drop an acknowledged write. */
const chooseScene = async (fleet: Fleet, kind: AilmentKind, choice: number, plan: Plan): Promise<Scene> => {
  const group = itemOf([...fleet.groups.values()], choice)
  const leaderFirst = await fleet.replicasOf(group.name, itemOf(fleet.machinesOn, 0))
  const victim = itemOf(leaderFirst.slice(fillsDisk(kind) ? 1 : 0), stallsDevice(kind) ? 0 : choice)
  if (kind === "damagedPage")
    await fleet.until(`the file of ${victim.name} stays small`, async () => {
      const { size } = new Set(valuesIn(fs.readFileSync(fileOf(victim, fleet.engine.databaseFile))))
      return size < coldValues ? `it has ${size} values` : undefined
    })
  fleet.timeline.note(`${kind} at ${victim.name}, which ${victim === leaderFirst[0] ? "leads" : "follows"}`)
  return { fleet, plan, group, victim, machine: fleet.machineOf(victim.name) }
}

const endure = async (scene: Scene, kind: AilmentKind): Promise<void> => {
  const { fleet, group, machine } = scene
  const { timeline } = fleet
  await untilPortsOpen(scene)
  const startMs = timeline.now()
  let portMs: number | undefined
  const probe = async () => {
    if (portMs === undefined && (await refuses(machine, group))) portMs ??= timeline.now() - startMs
  }
  const timer = setInterval(() => void probe(), 200)
  const course = await ailments[kind](scene)
  timeline.note(course.effect)
  if (course.repair === undefined) fleet.beginOutage(machine)
  const wholeMs = await (course.repair === undefined ? untilWhole : outlast)(scene, course)
  clearInterval(timer)
  const pauses = [...fleet.groups.values()].map(({ tenant }) => longestGap(tenant.acknowledgedMs, startMs, wholeMs))
  const pauseMs = kind === "hungDisk" || stallsDevice(kind) ? Math.max(...pauses) : undefined
  fleet.healings.push({ kind, node: machine.id, effect: course.effect, portMs, pauseMs, groupsMs: wholeMs - startMs })
  await untilPortsOpen(scene)
  await fleet.until("the agents did not keep their voters", () => lackOfVotes(fleet))
}

/** Resolves once every group is whole, and takes clients at each of its voters. */
export const ail = async (fleet: Fleet, kind: AilmentKind, choice: number, plan: Plan): Promise<void> => {
  const scene = await chooseScene(fleet, kind, choice, plan)
  if (!fillsDisk(kind)) return endure(scene, kind)
  const { id } = scene.machine
  return witness(fleet, { story: `${kind} at ${id}`, fullDisks: [id] }, async () => {
    await endure(scene, kind)
    await fleet.settle()
    // A full disk may shed its replicas to a spare machine.
    return { mayMove: plan.hasThreeMachines !== true }
  })
}
