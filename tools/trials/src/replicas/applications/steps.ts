/** What happens to the applications' group. Each step ends when the group is whole again. */
import { execFileSync } from "node:child_process"
import { copyFileSync, renameSync } from "node:fs"
import { setTimeout as pause } from "node:timers/promises"

import { type Fleet, itemOf } from "../builtIn/Fleet.ts"
import type { Machine } from "../builtIn/Machine.ts"
import type { Application } from "./applications.ts"
import type { StepName } from "./core/judge.ts"

export const group = "t1"

interface Scene {
  readonly fleet: Fleet
  /** The link by which the machines find the engine. */
  readonly program: string
  readonly port: string
  readonly running: ReadonlyArray<Application>
  /** Waits until every application works. */
  readonly works: () => Promise<unknown>
}

const holders = ({ machinesOn }: Fleet) => machinesOn.filter(({ replicas }) => replicas.length > 0)

const untilWhole = (fleet: Fleet): Promise<void> =>
  fleet.until("the group did not become whole", async () => {
    type Address = { addresses: Array<{ node: string; isListening: boolean }> }
    const url = `${itemOf(fleet.machinesOn, 0).url}/v1/groups/${group}`
    const { isWhole } = await fleet.site.askAgent<{ isWhole: boolean }>(url)
    const { addresses } = await fleet.site.askAgent<Address>(`${url}/address`)
    const listening = addresses.filter(({ isListening }) => isListening).length
    const running = fleet.running.length
    return isWhole && listening === 3 && running === 3
      ? undefined
      : `${running} replicas run, and ${listening} machines listen`
  })

const setLink = ({ id }: Machine, state: "down" | "up") => execFileSync("ip", ["link", "set", id, state])

/** The link goes first, so that no client is told that its connection has ended. */
const kill = (fleet: Fleet, machine: Machine): Promise<void> => {
  setLink(machine, "down")
  return fleet.powerOff(machine)
}

const replacingAll = async (fleet: Fleet, work: () => Promise<unknown>): Promise<void> => {
  const before = new Set(fleet.running.map(({ pid }) => pid))
  await work()
  await untilWhole(fleet)
  if (fleet.running.some(({ pid }) => before.has(pid))) throw new Error("a replica has kept its process")
}

const connectionsTo = (port: string): ReadonlyArray<string> =>
  execFileSync("ss", ["-Htn", "state", "established", `dport = :${port}`], { encoding: "utf8" })
    .match(/\S+:\d+ +\S+:\d+/g)
    ?.map((ends) => ends.replace(/ +/, " ")) ?? []

export const steps: Record<StepName, (scene: Scene) => Promise<unknown>> = {
  drains: ({ fleet }) =>
    replacingAll(fleet, async () => {
      for (const { id } of holders(fleet)) {
        await fleet.command(`drain ${id} --wait`, 0)
        await fleet.command(`undrain ${id}`, 0)
      }
    }),
  rollingRestart: ({ fleet, program }) => {
    // A new file counts as an upgrade.
    copyFileSync(program, `${program}.new`)
    renameSync(`${program}.new`, program)
    return replacingAll(fleet, () => fleet.command("restart", 0))
  },
  agentsDown: async ({ fleet, port }) => {
    const before = connectionsTo(port)
    await Promise.all(fleet.machinesOn.map((machine) => machine.crashAgent()))
    await pause(30_000)
    await Promise.all(fleet.machinesOn.map((machine) => fleet.start(machine)))
    await untilWhole(fleet)
    const after = new Set(connectionsTo(port))
    const broken = before.filter((one) => !after.has(one))
    fleet.timeline.note(`${broken.length} of ${before.length} connections have ended`)
    if (before.length === 0 || broken.length > 0)
      throw new Error(`${broken.length} of ${before.length} connections have ended`)
  },
  /** It is the machine with the most clients, and it returns after the repair. */
  deadMachine: async ({ fleet, port, works }) => {
    const clientsOf = ({ url }: Machine) =>
      connectionsTo(port).filter((one) => one.endsWith(`${new URL(url).hostname}:${port}`)).length
    const machine = itemOf(
      holders(fleet).toSorted((one, other) => clientsOf(other) - clientsOf(one)),
      0
    )
    await kill(fleet, machine)
    await untilWhole(fleet)
    await works()
    setLink(machine, "up")
    await fleet.start(machine)
    await untilWhole(fleet)
  },
  /** The two lost machines stay dead. */
  recovery: async ({ fleet }) => {
    type Status = { election: { voters: Array<string> } }
    const { election } = await fleet.site.askAgent<Status>(`${itemOf(fleet.machinesOn, 0).url}/v1/status`)
    const votes = ({ id }: Machine) => election.voters.includes(id)
    const [survivor, ...lost] = holders(fleet).toSorted((one, other) => Number(votes(other)) - Number(votes(one)))
    await Promise.all(lost.map((machine) => kill(fleet, machine)))
    if (lost.every(votes)) await fleet.command("recover-quorum --yes", 0)
    await replacingAll(fleet, () => fleet.command(`group recover ${group} --from ${survivor?.id} --yes`, 0))
  },
  ownRestart: ({ running }) =>
    Promise.all(running.map(({ process }) => process.stop(30_000).then(() => process.start())))
}
