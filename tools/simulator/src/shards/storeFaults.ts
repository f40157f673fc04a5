/**
 * What can happen to the database at which processes meet: it is emptied, restored from a backup, or copied for another
 * cluster.
 */
import { allBut, bothWays, cutBetween, startAll } from "../faults.ts"
import { type Backup, emptyBackup, staging } from "./Database.ts"
import { coordinatorOf, type ShardScenario, type Stage } from "./Stage.ts"

/** When a cluster has settled after its start. */
const settledMillis = 20_000

/**
 * The database loses data after a few changes of coordinator. At that moment a process may start, and the coordinator
 * may be cut off.
 */
const forgets = (name: string, left: (backup: Backup, now: Backup) => Backup): ShardScenario => ({
  name,
  isWild: false,
  atStore: true,
  plan(stage) {
    const { database, world } = stage
    const { random } = world
    const resign = () => world.tell(coordinatorOf(world), (node, now) => node.stepDown(now, undefined))
    let backup = emptyBackup
    for (const id of allBut(world, "c")) world.at(random.between(0, 2000), () => world.start(id))
    for (const atMillis of [20_000, 30_000, 40_000]) if (random.chance(0.5)) world.at(atMillis, resign)
    // Some backups are taken between a release and the next takeover.
    world.at(random.pick([10_000, 20_055, 30_055, 35_000]), () => (backup = database.backUp()))
    const forgetsAtMillis = random.between(55_000, 60_000)
    world.at(forgetsAtMillis, () => {
      if (random.chance(0.5)) cutOffCoordinator(stage)
      database.restore(left(backup, database.backUp()))
      world.start("c")
    })
    return { calmFromMillis: forgetsAtMillis + 20_000, endMillis: forgetsAtMillis + 80_000 }
  }
})

/** It leads on until its lease ends, and renews the leases of its own shards. */
const cutOffCoordinator = ({ database, world }: Stage): void => {
  const lone = coordinatorOf(world)
  database.cutOff.add(lone)
  cutBetween(world, bothWays([lone], allBut(world, lone)), 15_000)
  world.at(world.now + 15_000, () => database.cutOff.delete(lone))
}

/**
 * Staging starts on a copy of the database, gets a newer copy while it runs, and stops. No shard of the cluster may
 * notice.
 */
const copied: ShardScenario = {
  name: "database is copied",
  isWild: false,
  atStore: true,
  hasStaging: true,
  plan({ database, stagingDatabase, watch, world }) {
    const copy = () => stagingDatabase.restore(database.backUp())
    const endMillis = 90_000
    startAll(world, 2000)
    world.at(settledMillis + world.random.between(0, 2000), () => {
      const { term } = database.backUp()
      world.at(endMillis - 1, () => {
        if (database.backUp().term !== term) watch.fail("staging has made the cluster change its term")
      })
      watch.measureFromNow()
      copy()
      world.start(staging)
    })
    world.at(world.random.between(35_000, 40_000), copy)
    world.at(60_000, () => world.crash(staging))
    world.at(endMillis - 1, () => watch.expect({ unownedMillisMax: 0, startsMax: 0, stopsMax: 0 }))
    return { calmFromMillis: endMillis, endMillis }
  }
}

const deleted = forgets("lease is deleted", (_, now) => ({ ...now, lease: undefined }))

/** Scripts of faults of the database. */
export const storeFaults: ReadonlyArray<ShardScenario> = [
  forgets("store is emptied", () => emptyBackup),
  forgets("store is restored", (backup) => backup),
  deleted,
  { ...deleted, name: "lease is deleted, with storeOutage", outageMillis: 20_000 },
  copied
]
