/**
 * The phases of `members` with the core of the protocol alone. One process cannot run 1,000 whole members in the time
 * that a benchmark has.
 */
import { swimProfiles } from "@coterie/membership/-/src/swim/core/options.ts"
import { Measure } from "@coterie/tools-simulator/membership/Measure"
import type { Member } from "@coterie/tools-simulator/membership/Member"
import { simulatedSizes } from "@coterie/tools-simulator/membership/sizes"
import { SwimWorld } from "@coterie/tools-simulator/membership/SwimWorld"
import { Effect } from "effect"

import type { Axis, Phase } from "../Axis.ts"
import { startCostMeter } from "../costMeter.ts"

const restMillis = 10_000
const phaseMillisMax = 300_000

const run = (size: number): ReadonlyArray<Phase> => {
  const seen = new Measure(() => world.now)
  const world: SwimWorld = new SwimWorld({
    seed: 1,
    options: swimProfiles.lan,
    sizes: simulatedSizes(),
    observers: [seen]
  })
  world.addConverged(size)
  const readCost = startCostMeter()

  /** Lets time pass until every member has noticed those that are gone. */
  const measure = (name: string, gone: ReadonlyArray<Member>, millisMin: number): Phase => {
    const { now: beganMillis, packets } = world
    for (const member of gone) seen.goes(member)
    readCost()
    world.run(beganMillis + millisMin)
    while (seen.unnoticed(world) > 0 && world.now < beganMillis + phaseMillisMax) world.run(world.now + 1000)
    const { cpuMillis, memoryBytes } = readCost()
    const seconds = (world.now - beganMillis) / 1000
    const { falsePositives } = seen.result(world)
    const rate = (world.packets - packets) / seconds / world.live.length
    return {
      name,
      seconds,
      cpuMillis: cpuMillis / size,
      memoryBytes,
      note: `${gone.length} gone, ${falsePositives} false deaths, ${rate.toFixed(1)} packets/s for each member`,
      missed: [
        ...(falsePositives > 0 ? [`${falsePositives} false deaths`] : []),
        ...(seen.unnoticed(world) > 0 ? ["not every member noticed"] : [])
      ]
    }
  }

  const rest = measure("rest", [], restMillis)
  const victims = world.members.slice(0, Math.ceil(size / 10))
  for (const victim of victims) world.crash(victim)
  const crash = measure("crash", victims, 1000)
  const leavers = world.members.slice(-1)
  for (const leaver of leavers) world.at(world.now, () => world.tell(leaver, { _tag: "Leave" }))
  return [rest, crash, measure("stop", leavers, 1000)]
}

export const memberCores: Axis = {
  unit: "members",
  sizes: [10, 100, 1000],
  runsOn:
    "a simulation of SWIM's core, without encoding; the members know each other from the start. CPU is that of one member, memory that of all",
  run: ({ size }) => Effect.sync(() => run(size))
}
