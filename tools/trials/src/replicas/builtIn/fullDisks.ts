/**
 * Disks fill for a while, and nobody gives a command. Writes may fail meanwhile, but every replica must return with all
 * acknowledged ones.
 */
import { execFileSync } from "node:child_process"
import fs from "node:fs"
import { setTimeout as pause } from "node:timers/promises"

import type { Fault, FullDiskKind } from "./core/planSteps.ts"
import { type Fleet, itemOf } from "./Fleet.ts"
import type { Machine } from "./Machine.ts"
import { witness } from "./witness.ts"

const fullMs = 5000

/** The disks get their room back one after the other, so each replica would drop other writes. */
const staggerMs = 700

const counts: Record<FullDiskKind, number> = { oneFullDisk: 1, twoFullDisks: 2, allDisksFull: 3 }

/** The log of an older rqlite has free pages, so it still takes writes when the database cannot. */
const giveLogRoom = ({ replicas }: Machine): void => {
  for (const log of fs.globSync(replicas.map(({ home }) => `${home}/*/raft.db`)))
    execFileSync("fallocate", ["--keep-size", "--length", "32M", log])
}

/** Resolves once all of these disks have room again. */
export const fillBriefly = async (fleet: Fleet, machines: ReadonlyArray<Machine>): Promise<void> => {
  machines.forEach(giveLogRoom)
  const repairs = machines.map((machine) => {
    fleet.beginOutage(machine)
    fleet.timeline.note(`the disk of ${machine.id} is full`)
    return machine.dataDisk.fill()
  })
  await pause(fullMs)
  for (const repair of repairs) await pause(staggerMs).then(repair)
  fleet.timeline.note("there is room again")
}

const reboot = async (fleet: Fleet, machine: Machine, { afterMs, forMs }: Fault): Promise<void> => {
  await pause(afterMs)
  await fleet.powerOff(machine)
  await pause(forMs)
  fleet.timeline.note(`${machine.id} boots`)
  await fleet.start(machine)
}

/** How long after `sinceMs` the slowest group acknowledged a write. */
const timeToServe = async (fleet: Fleet, sinceMs: number): Promise<number> => {
  const times = [...fleet.groups.values()].map(({ name, tenant }) =>
    fleet.eventually(
      `${name} took no write once there was room`,
      async () =>
        tenant.acknowledgedMs.find((atMs) => atMs > sinceMs) ?? Promise.reject(new Error(tenant.failures.at(-1)))
    )
  )
  return Math.max(...(await Promise.all(times))) - sinceMs
}

/** `choice` selects the disks, and the group whose leader the fault hits. Resolves once the cluster is at rest. */
export const fillDisks = async (
  fleet: Fleet,
  kind: FullDiskKind,
  choice: number,
  fault: Fault | undefined
): Promise<void> => {
  const group = itemOf([...fleet.groups.keys()], choice)
  const replicas = await fleet.replicasOf(group, itemOf(fleet.machines, 0))
  const leaderFirst = replicas.map(({ name }) => fleet.machineOf(name))
  const leader = itemOf(leaderFirst, 0)
  const victims = Array.from({ length: counts[kind] }, (_, index) => itemOf(leaderFirst, choice + index))
  const fullDisks = victims.map(({ id }) => id)
  const story = `${kind} at ${fullDisks.join(", ")}, while ${leader.id} led ${group}${fault ? " and lost its power" : ""}`
  await witness(fleet, { story, fullDisks }, async () => {
    const [servedMs] = await Promise.all([
      fillBriefly(fleet, victims).then(() => timeToServe(fleet, fleet.timeline.now())),
      fault && reboot(fleet, leader, fault)
    ])
    await fleet.settle()
    return { servedMs }
  })
}
