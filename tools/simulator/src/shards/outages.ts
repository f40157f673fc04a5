/** Random outages of the database, on top of all other faults, for processes with `storeOutage`. */
import { allBut, bothWays, cloneFor, cutBetween, restart } from "../faults.ts"
import { chaos } from "./chaos.ts"
import { coordinatorOf, type ShardScenario, type Stage } from "./Stage.ts"

/** Some outages outlast it. */
const outageMillis = 20_000

/** Processes without `storeOutage`, and those of a broken release, take part. */
export const outageChaos: ShardScenario = {
  name: "chaos with storeOutage",
  isWild: true,
  atStore: true,
  outageMillis,
  isMixed: true,
  plan(stage) {
    const { world } = stage
    const { calmFromMillis, endMillis } = chaos(stage)
    const next = (): void => {
      if (world.now >= calmFromMillis) return
      const millis = Math.min(world.random.between(2000, 1.5 * outageMillis), calmFromMillis - world.now)
      world.random.pick(faults)(stage, millis)
      world.at(world.now + world.random.between(2000, 20_000), next)
    }
    world.at(world.random.between(3000, 20_000), next)
    stage.watch.expectOneLeader()
    return { calmFromMillis, endMillis: endMillis + outageMillis }
  }
}

/** Puts nodes into one of the database's sets for a while. */
export const afflict = ({ world }: Stage, set: Set<string>, nodes: ReadonlyArray<string>, millis: number): void => {
  for (const node of nodes) set.add(node)
  world.at(world.now + millis, () => {
    for (const node of nodes) set.delete(node)
  })
}

/** The coordinator, everybody, or some. */
const victims = ({ world }: Stage): ReadonlyArray<string> =>
  world.random.pick([[coordinatorOf(world)], world.members, world.members.filter(() => world.random.chance(0.5))])

const faults: ReadonlyArray<(stage: Stage, millis: number) => void> = [
  (stage, millis) => afflict(stage, stage.database.cutOff, victims(stage), millis),
  (stage, millis) => afflict(stage, stage.database.slow, victims(stage), millis),
  (stage, millis) => afflict(stage, stage.database.readOnly, victims(stage), millis),
  // Two processes with one name follow the coordinator. Then one of them loses the coordinator, and the coordinator loses the database.
  (stage, millis) => {
    const { database, world } = stage
    const twin = world.random.pick(world.members)
    cloneFor(world, twin, millis)
    world.at(world.now + millis / 3, () => {
      cutBetween(world, bothWays([twin], allBut(world, twin)), millis / 2)
      afflict(stage, database.cutOff, [coordinatorOf(world)], millis / 2)
    })
  },
  // One process reaches only the database, and the others only each other. It may be new.
  (stage, millis) => {
    const { database, world } = stage
    const lone = world.random.pick(world.members)
    if (world.random.chance(0.5)) restart(world, lone, 10)
    cutBetween(world, bothWays([lone], allBut(world, lone)), millis)
    const delayMillis = world.random.between(0, millis / 2)
    world.at(world.now + delayMillis, () => afflict(stage, database.cutOff, allBut(world, lone), millis - delayMillis))
  }
]
