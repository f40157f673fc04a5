/** Random faults to everything that shards rely on. */
import { allBut, bothWays, calm, cloneFor, cutBetween, restart, startAll } from "../faults.ts"
import type { Link } from "../Network.ts"
import type { ShardScenario, ShardWorld, Stage } from "./Stage.ts"
import { coordinatorOf } from "./Stage.ts"

/** Random faults for a minute, several at once; then calm, in which every shard finds an owner. */
export const chaos = ({ failOverMillis, leaseMillis, world }: Stage): ReturnType<ShardScenario["plan"]> => {
  const calmFromMillis = 60_000
  const wildness = world.random.between(0.3, 2)
  world.network.link = restless
  startAll(world, 2000)
  const next = (): void => {
    if (world.now >= calmFromMillis) return
    const lasts = (from: number, to: number) => Math.min(world.random.between(from, to), calmFromMillis - world.now)
    world.random.pick(faults)(world, lasts)
    world.at(world.now + world.random.between(100, 4000) / wildness, next)
  }
  world.at(world.random.between(0, 12_000), next)
  world.at(calmFromMillis + 1, () => {
    world.network.link = calm
  })
  // A new leader waits for leases of the old one; finalizers may have begun just now, and messages may still travel.
  return { calmFromMillis, endMillis: calmFromMillis + failOverMillis + 2 * leaseMillis + 30_000 }
}

/** Links on which a message is now and then late, lost or doubled even while nothing else fails. */
const restless: Link = { ...calm, loss: 0.01, duplication: 0.03, straggling: 0.01 }

/** Does something to a world; `lasts` draws how long, in ms. */
type Fault = (world: ShardWorld, lasts: (from: number, to: number) => number) => void

const faults: ReadonlyArray<Fault> = [
  (world, lasts) => cutBetween(world, bothWays([somewhere(world)], [somewhere(world)]), lasts(500, 15_000)),
  (world, lasts) => cutBetween(world, [[somewhere(world), somewhere(world)]], lasts(500, 15_000)),
  (world, lasts) => {
    const lone = somewhere(world)
    cutBetween(world, bothWays([lone], allBut(world, lone)), lasts(500, 14_000))
  },
  (world, lasts) => pause(world, somewhere(world), lasts(100, 14_000)),
  (world, lasts) => pause(world, coordinatorOf(world), lasts(3000, 12_000)),
  (world, lasts) => restart(world, somewhere(world), lasts(10, 9000)),
  (world, lasts) => restart(world, coordinatorOf(world), lasts(10, 9000)),
  (world, lasts) => cloneFor(world, world.random.pick(world.members), lasts(3000, 25_000)),
  (world) => {
    const to = world.random.chance(0.5) ? world.random.pick(world.members) : undefined
    world.tell(coordinatorOf(world), (node, now) => node.stepDown(now, to))
  },
  (world, lasts) => {
    const drained = somewhere(world)
    world.tell(drained, (node, now) => node.drain(now, true))
    world.at(world.now + lasts(1000, 12_000), () => world.tell(drained, (node, now) => node.drain(now, false)))
  },
  (world, lasts) => {
    const { random } = world
    const change = { loss: random.between(0, 0.4), duplication: 0.2, delayMillisMax: random.between(5, 1500) }
    world.network.link = { ...restless, ...change, straggling: 0.05 }
    world.at(world.now + lasts(500, 10_000), () => {
      world.network.link = restless
    })
  }
]

/** A pause of a node that is down would hold up its next start for ever. */
const pause = (world: ShardWorld, place: string, millis: number): void => {
  if (world.seats.some(({ id, node }) => id === place && node !== undefined)) world.pause(place, millis)
}

const somewhere = ({ random, seats }: ShardWorld): string => random.pick(seats).id
