/**
 * The steps of a history, and of a seed with real tenants. The operator follows the guides, and the status must be ok
 * afterwards.
 */
import { basename } from "node:path"

import { lackOfVotes } from "./accidents.ts"
import { newestBackup } from "./auditBackups.ts"
import type { HistoryKind, Plan, Step } from "./core/planSteps.ts"
import { type Fleet, type Group, itemOf } from "./Fleet.ts"
import type { Machine } from "./Machine.ts"

type Run = (fleet: Fleet, step: Step, plan: Plan) => Promise<void>

const anyVoter = async (fleet: Fleet, { choice }: Step): Promise<Machine> =>
  fleet.machineOf(itemOf(await fleet.currentVoters(), choice))

/** It lasts until the zone's vote and replicas have moved to the other zones. */
const zoneOutage: Run = async (fleet, step) => {
  const zone = fleet.site.zoneOf(await anyVoter(fleet, step))
  const lost = fleet.machines.filter((machine) => fleet.site.zoneOf(machine) === zone)
  await Promise.all(lost.map((machine) => fleet.powerOff(machine)))
  await fleet.until(`zone ${zone} was not replaced`, async () => (await fleet.lackOfVoters()) ?? lackOfVotes(fleet))
  await Promise.all(lost.map((machine) => fleet.start(machine)))
}

/** The judge must not blame Coterie for these deletions. */
const writeOff = (fleet: Fleet, machine: Machine): void => {
  for (const { group, name } of fleet.seen.values())
    if (fleet.machineOf(name) === machine) fleet.groups.get(group)?.tenant.lose(name)
}

const reinstall: Run = async (fleet, step) => {
  const machine = await anyVoter(fleet, step)
  await fleet.powerOff(machine)
  machine.reinstall()
  writeOff(fleet, machine)
  await fleet.start(machine)
}

/** A spare of the same zone takes over. */
const replace: Run = async (fleet, { choice }) => {
  const voters = await fleet.currentVoters()
  const { machines, site } = fleet
  const spare = itemOf(
    machines.filter(({ id }) => !voters.includes(id)),
    choice
  )
  const dead = itemOf(
    machines.filter((one) => one !== spare && site.zoneOf(one) === site.zoneOf(spare)),
    0
  )
  await fleet.retire(dead)
  writeOff(fleet, dead)
  await fleet.command(`replace ${dead.id} --with ${spare.id} --dead`, choice)
}

/** The client rests meanwhile, so the restored group must have all of its writes. */
const restoreGroup = async (fleet: Fleet, { name, tenant }: Group, choice: number): Promise<void> => {
  const old = tenant.voters
  const outage = fleet.machines.map((machine) => fleet.beginOutage(machine))
  tenant.isResting = true
  await fleet.command(`group backup ${name}`, choice)
  const at = await fleet.command(`group restore ${name} ${basename(newestBackup(fleet, name))} --again --yes`, choice)
  const voters = await fleet.eventually(`${name} has no endpoint`, () => fleet.replicasOf(name, at))
  tenant.beginAgain(voters, tenant.acknowledged())
  tenant.isResting = false
  for (const one of outage) one.toMs = fleet.timeline.now()
  await fleet.settle()
  for (const replica of fleet.seen.values()) tenant.discard(replica.name)
  await fleet.command(`group discard ${name} --old --yes`, choice)
  await fleet.until("an old replica was not discarded", async () => old.find(({ url }) => fleet.hasData(url))?.name)
}

/** The schemas of real tenants differ, so each of them is restored. */
const restore: Run = async (fleet, { choice }, { hasTenants = false }) => {
  const groups = [...fleet.groups.values()]
  for (const group of hasTenants ? groups : [itemOf(groups, choice)]) await restoreGroup(fleet, group, choice)
}

/** Each group gives up a follower. Without a spare machine, it is rebuilt on its own. */
const discard: Run = async (fleet, { choice }, { hasPowerCuts }) => {
  const discardIn = async ({ name, tenant }: Group) => {
    const follower = itemOf((await fleet.replicasOf(name, itemOf(fleet.machinesOn, 0))).slice(1), choice)
    const machine = fleet.machineOf(follower.name)
    fleet.beginOutage(machine)
    await fleet.command(`group discard ${name} ${follower.name} --yes`, choice)
    await fleet.until(`${follower.name} of ${name} was not rebuilt`, async () =>
      tenant.voters.some(({ url }) => url === follower.url) ? "it still votes" : fleet.lackOfVoters()
    )
  }
  // Two power cuts must not overlap.
  if (hasPowerCuts === true) for (const group of fleet.groups.values()) await discardIn(group)
  else await Promise.all([...fleet.groups.values()].map(discardIn))
}

/** By kind. */
export const historySteps: Record<HistoryKind, Run> = { zoneOutage, reinstall, replace, restore, discard }
