/** What happens to the machines while nobody attends the platform. No command follows, except to set up a spare machine. */
import { setTimeout as pause } from "node:timers/promises"

import { agentVoters, replaceAfterMs } from "../core/planSeed.ts"
import type { AccidentKind } from "./core/planSteps.ts"
import { type Fleet, itemOf } from "./Fleet.ts"
import type { Machine } from "./Machine.ts"

/** May return what ends the fault, which happens only after the platform has healed. */
type Accident = (fleet: Fleet, machine: Machine) => Promise<(() => void) | void>

const accidents: Record<AccidentKind, Accident> = {
  death: (fleet, machine) => fleet.powerOff(machine),
  reboot: async (fleet, machine) => {
    await fleet.powerOff(machine)
    await fleet.start(machine)
  },
  deadDisk: async (fleet, machine) => {
    fleet.condemn(machine)
    for (const { group, name } of machine.replicas) fleet.groups.get(group)?.tenant.lose(name)
    machine.dataDisk.die()
  },
  readOnlyDisk: async (fleet, machine) => {
    fleet.condemn(machine)
    machine.dataDisk.turnReadOnly()
  },
  fullDisk: async (fleet, machine) => {
    const repairs = [fleet.condemn(machine), machine.dataDisk.fill()]
    return () => repairs.forEach((repair) => repair())
  },
  lateMount: async (fleet, machine) => {
    await fleet.powerOff(machine)
    await fleet.start(machine, { withoutDataDisk: true })
    await pause(replaceAfterMs / 4)
    await machine.mountDataDisk()
  },
  hungReplica: async (fleet, machine) => {
    const { name, pid } = itemOf(machine.replicas, 0)
    fleet.beginOutage(machine)
    process.kill(pid, "SIGSTOP")
    await fleet.until(`${name} still hangs`, async () => machine.replicas.find((one) => one.pid === pid)?.name)
  },
  hungAgent: async (_, machine) => machine.suspendAgent()
}

/** Three for a group's voters, and a spare. */
const machinesMin = 4

/** A death takes the first machines first, and a hung agent is one that votes. */
const candidatesFor = async (kind: AccidentKind, fleet: Fleet): Promise<ReadonlyArray<Machine>> => {
  const among = (ids: ReadonlyArray<string>) => fleet.machinesOn.filter(({ id }) => ids.includes(id))
  if (kind === "hungAgent") return among(await fleet.currentVoters())
  if (kind === "death" && among(agentVoters).length > 0) return among(agentVoters)
  return fleet.machinesOn.filter((machine) => fleet.soundMachines.includes(machine) && machine.replicas.length > 0)
}

/** Undefined once every agent names the same voters, as many as at first, and all of them respond. */
export const lackOfVotes = async (fleet: Fleet): Promise<string | undefined> => {
  const lists = await Promise.all(fleet.machinesOn.map((machine) => fleet.agentVoters(machine)))
  const living = fleet.machinesOn.filter(({ id }) => lists.every((voters) => voters.includes(id)))
  return [living, ...lists].every(({ length }) => length === agentVoters.length)
    ? undefined
    : `they name the voters ${[...new Set(lists.map(String))].join(" and ")}`
}

/** Resolves once every group and the agents have all their voters again. */
export const suffer = async (fleet: Fleet, kind: AccidentKind, choice: number): Promise<void> => {
  const machine = itemOf(await candidatesFor(kind, fleet), choice)
  fleet.timeline.note(`${kind} at ${machine.id}`)
  const startMs = fleet.timeline.now()
  const repair = await accidents[kind](fleet, machine)
  const timeUntil = (failure: string, look: () => Promise<string | undefined>) =>
    fleet.until(`after ${kind} at ${machine.id}, ${failure}`, look).then(() => fleet.timeline.now() - startMs)
  const [groupsMs, agentsMs] = await Promise.all([
    timeUntil("a group did not get its voters back", () => fleet.lackOfVoters()),
    timeUntil("the agents did not get their voters back", () => lackOfVotes(fleet))
  ])
  fleet.healings.push({ kind, node: machine.id, groupsMs, agentsMs })
  repair?.()
  if (fleet.soundMachines.length < machinesMin) await fleet.addSpare()
  await fleet.until("the agents did not keep their voters", () => lackOfVotes(fleet))
}
