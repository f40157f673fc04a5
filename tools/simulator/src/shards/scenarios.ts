/** What can happen to a cluster, and what it must not do to shards; times are ms of real time. */
import { startAll } from "../faults.ts"
import { chaos } from "./chaos.ts"
import { copyScenarios } from "./copies/scenarios.ts"
import { forgetfulOutages } from "./forgetfulOutages.ts"
import { afflict, outageChaos } from "./outages.ts"
import { restartInTurn, stop } from "./restarts.ts"
import { coordinatorOf, type ShardScenario, type ShardWorld, type Stage } from "./Stage.ts"
import { storeFaults } from "./storeFaults.ts"

/** What shards are promised when something happens. */
interface Promised {
  /** Longest time that a shard may be without an owner. */
  readonly unownedMillisMax: number
  /** Most starts of shards. */
  readonly startsMax: number
  /** Most interruptions of work. */
  readonly stopsMax: number
}

/** When a cluster has long settled after its start. */
const settledMillis = 40_000

/** Something happens to a settled cluster, and shards must be kept what they are promised. */
const scripted = (
  name: string,
  happens: (stage: Stage) => Promised,
  { absent }: { readonly absent?: string } = {}
): ShardScenario => ({
  name,
  isWild: false,
  plan(stage) {
    const { watch, world } = stage
    startAll(world, 2000)
    if (absent !== undefined) world.at(2000, () => world.crash(absent))
    const beginMillis = settledMillis + world.random.between(0, 5000)
    const endMillis = beginMillis + 90_000
    world.at(beginMillis, () => {
      if (watch.unowned().length > 0) watch.fail(`shards ${watch.unowned().join(", ")} have no owner yet`)
      watch.measureFromNow()
      const promised = happens(stage)
      world.at(endMillis - 1, () => watch.expect(promised))
    })
    return { calmFromMillis: endMillis, endMillis }
  }
})

/** A graceful handover: finalizers take up to 60 ms here, and the rest are round trips. */
const handOverMillisMax = 100

/** All nodes start within this time, and run every shard again this long after the leases of before have run out. */
const startSpreadMillis = 1000
const restartMillisMax = 5000

/** Eight shards are spread over three to five nodes. */
const shards = 8
const shareMax = 3

const crashCoordinator = ({ failOverMillis, intervalMillis, leaseMillis, world }: Stage): Promised => {
  world.crash(coordinatorOf(world))
  return { unownedMillisMax: failOverMillis + leaseMillis + intervalMillis, startsMax: shareMax, stopsMax: 0 }
}

const withOutage = { atStore: true, outageMillis: 70_000 }

/** The database is down, with `storeOutage` and without. */
const outages: ReadonlyArray<ShardScenario> = [
  {
    ...scripted("store is back", (stage) => {
      const { database, watch, world } = stage
      const millis = world.random.between(12_000, 40_000)
      afflict(stage, database.refused, world.members, millis)
      world.at(world.now + millis, () => watch.measureFromNow())
      return { unownedMillisMax: 1000, startsMax: shards, stopsMax: 0 }
    }),
    atStore: true
  },
  {
    ...scripted("store is down for 60 s, with storeOutage", (stage) => {
      const { database, world } = stage
      afflict(stage, world.random.pick([database.cutOff, database.refused, database.readOnly]), world.members, 60_000)
      return { unownedMillisMax: 0, startsMax: 0, stopsMax: 0 }
    }),
    ...withOutage
  },
  { ...scripted("lease holder crashes, with storeOutage", crashCoordinator), ...withOutage }
]

/** Scripts of one event, then random faults. */
export const scenarios: ReadonlyArray<ShardScenario> = [
  scripted("coordinator crashes", crashCoordinator),
  { ...scripted("lease holder crashes", crashCoordinator), atStore: true },
  scripted("host crashes", ({ intervalMillis, leaseMillis, world }) => {
    const coordinator = coordinatorOf(world)
    world.crash(world.random.pick(world.members.filter((id) => id !== coordinator)))
    return { unownedMillisMax: leaseMillis + intervalMillis, startsMax: shareMax, stopsMax: 0 }
  }),
  scripted("second host crashes", ({ failOverMillis, intervalMillis, leaseMillis, watch, world }) => {
    // The first one comes back, and the second dies while shards still move there. The first has no vote to lend yet, so the coordinator may lose the lead.
    const [first = "", second = ""] = twoHosts(world)
    world.crash(first)
    world.at(world.now + leaseMillis + intervalMillis, () => world.start(first))
    world.at(world.now + leaseMillis + world.random.between(1.1, 2) * intervalMillis, () => {
      watch.measureFromNow()
      world.crash(second)
    })
    const unownedMillisMax = failOverMillis + leaseMillis + intervalMillis
    return { unownedMillisMax, startsMax: 2 * shards, stopsMax: shards }
  }),
  scripted("host drains", ({ world }) => {
    const drained = world.random.pick(world.members)
    world.tell(drained, (node, now) => node.drain(now, true))
    world.at(world.now + 1000, () => world.crash(drained))
    return { unownedMillisMax: handOverMillisMax, startsMax: shareMax, stopsMax: shareMax }
  }),
  scripted(
    "host joins",
    ({ world }) => {
      world.start("c")
      return { unownedMillisMax: handOverMillisMax, startsMax: shareMax, stopsMax: shareMax }
    },
    { absent: "c" }
  ),
  scripted("rolling restart", ({ world }) => {
    restartInTurn(world, [...world.members])
    return { unownedMillisMax: handOverMillisMax, startsMax: 2 * shards, stopsMax: 2 * shards }
  }),
  scripted("coordinator stops", ({ world }) => {
    stop(world, coordinatorOf(world), () => {})
    return { unownedMillisMax: handOverMillisMax, startsMax: shareMax, stopsMax: shareMax }
  }),
  scripted("all restart", ({ leaseMillis, world }) => {
    for (const id of world.members) world.crash(id)
    startAll(world, startSpreadMillis)
    return {
      unownedMillisMax: leaseMillis + restartMillisMax + startSpreadMillis,
      startsMax: shards,
      stopsMax: 0
    }
  }),
  {
    name: "first start",
    isWild: false,
    plan({ leaseMillis, watch, world }) {
      const endMillis = 60_000
      // A first bid that fails leaves a term without a leader, and the next one cannot know that.
      const unownedMillisMax = leaseMillis + 4000
      startAll(world, startSpreadMillis)
      world.at(endMillis - 1, () => watch.expect({ unownedMillisMax, startsMax: shards, stopsMax: 0 }))
      return { calmFromMillis: endMillis, endMillis }
    }
  },
  ...storeFaults,
  ...outages,
  ...forgetfulOutages,
  { name: "chaos", isWild: true, plan: chaos },
  { name: "chaos at a store", isWild: true, atStore: true, plan: chaos },
  outageChaos,
  ...copyScenarios
]

/** Two hosts that do not coordinate. */
const twoHosts = (world: ShardWorld): ReadonlyArray<string> => {
  const coordinator = coordinatorOf(world)
  const [first, ...others] = world.members.filter((id) => id !== coordinator)
  return world.random.chance(0.5) ? [first ?? "", others[0] ?? ""] : [others[0] ?? "", first ?? ""]
}
