/** Power cuts while the clients write. `Fleet.command` adds one after each command of the other steps. */
import { setTimeout as pause } from "node:timers/promises"

import type { PowerCutKind } from "./core/planSteps.ts"
import { type Fleet, itemOf } from "./Fleet.ts"

type Cut = (fleet: Fleet, choice: number) => Promise<void>

/** More than rqlite logs between two snapshots, with the flags of `Site.ts`. */
const writesBeforeCut = 40

const awaitWrites = async (fleet: Fleet): Promise<void> => {
  const { name, tenant } = itemOf([...fleet.groups.values()], 0)
  const wanted = tenant.acknowledgedMs.length + writesBeforeCut
  await fleet.until(`${name} took too few writes`, async () =>
    tenant.acknowledgedMs.length >= wanted ? undefined : (tenant.failures.at(-1) ?? "no write has failed")
  )
}

const anyHost = (fleet: Fleet, choice: number) => fleet.machineOf(itemOf(fleet.running, choice).name)

/** It strikes within 1.5 s of the new replica's start: at its machine with an odd choice, and otherwise at all. */
const cutInMove: Cut = async (fleet, choice) => {
  const source = anyHost(fleet, choice)
  const known = new Set(fleet.seen.keys())
  const drain = fleet.enter(`drain ${source.id}`, choice)
  const cut = async () => {
    const { name } = await fleet.eventually(
      `no replica left ${source.id}`,
      async () => fleet.running.find(({ url }) => !known.has(url)) ?? Promise.reject(new Error("no new replica runs"))
    )
    await pause(25 * choice)
    await fleet.cutPower(choice % 2 === 1 ? [fleet.machineOf(name)] : fleet.machinesOn)
  }
  await Promise.all([drain, cut()])
  await fleet.until(`a replica stayed on ${source.id}`, async () => source.replicas[0]?.name)
  await fleet.command(`undrain ${source.id}`, choice)
}

/** By kind. */
export const powerCuts: Record<PowerCutKind, Cut> = {
  cutOne: (fleet, choice) => awaitWrites(fleet).then(() => fleet.cutPower([anyHost(fleet, choice)])),
  cutAll: (fleet) => awaitWrites(fleet).then(() => fleet.cutPower(fleet.machinesOn)),
  cutInMove
}
