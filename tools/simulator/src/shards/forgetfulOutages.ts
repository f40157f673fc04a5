/**
 * Processes with `storeOutage` at a database that forgets. None starts meanwhile: at an empty store it could not know
 * of a leader.
 */
import { timing } from "../election/run.ts"
import { allBut, bothWays, cutBetween, startAll } from "../faults.ts"
import { type Backup, emptyBackup } from "./Database.ts"
import { afflict } from "./outages.ts"
import { coordinatorOf, type ShardScenario, type Stage } from "./Stage.ts"

const outageMillis = 60_000

/** When every process has followed the coordinator for long. */
const settledMillis = 40_000

const resign = ({ world }: Stage): void =>
  world.tell(coordinatorOf(world), (node, now) => node.stepDown(now, undefined))

/** The lease goes back to that of a backup, or is lost. Running processes put the term back. */
const forget = ({ database }: Stage, backup = emptyBackup): void =>
  database.restore({ ...backup, term: database.backUp().term })

/** These nodes reach only each other. */
const isolate = (stage: Stage, nodes: ReadonlyArray<string>, millis: number): void => {
  cutBetween(stage.world, bothWays(nodes, allBut(stage.world, ...nodes)), millis)
  afflict(stage, stage.database.cutOff, nodes, millis)
}

/** Something happens to a settled cluster that has had two coordinators. `old` names the first. */
const scripted = (name: string, happens: (stage: Stage, old: Backup) => void): ShardScenario => ({
  name,
  isWild: false,
  atStore: true,
  outageMillis,
  plan(stage) {
    const { database, world } = stage
    startAll(world, 2000)
    world.at(15_000, () => {
      const old = database.backUp()
      resign(stage)
      world.at(settledMillis + world.random.between(0, 2000), () => happens(stage, old))
    })
    const calmFromMillis = settledMillis + 70_000
    return { calmFromMillis, endMillis: calmFromMillis + 2 * outageMillis }
  }
})

/**
 * The store returns with its data, with older data or empty. A process may die with it, or the coordinator may not
 * reach it again.
 */
const restartStore = (stage: Stage, old: Backup): void => {
  const { database, intervalMillis, leaseMillis, watch, world } = stage
  const { random } = world
  const backup = random.pick([emptyBackup, old, database.backUp()])
  const hasCrash = random.chance(0.3)
  const downMillis = random.between(100, hasCrash ? 1500 : 30_000)
  afflict(stage, database.refused, world.members, downMillis)
  if (hasCrash) world.crash(random.pick(world.members))
  else if (random.chance(0.3)) afflict(stage, database.cutOff, [coordinatorOf(world)], 50_000)
  world.at(world.now + downMillis, () => {
    forget(stage, backup)
    watch.measureFromNow()
  })
  // The wait for a forgotten leader, and then for the leases that it gave out.
  const unownedMillisMax = 1.1 * timing.ttlMillis + leaseMillis + 2 * intervalMillis
  world.at(world.now + downMillis + 30_000, () =>
    watch.expect({ unownedMillisMax, startsMax: Infinity, stopsMax: Infinity })
  )
}

/** Its successor leads on without the store, and the woken process reaches only the store. */
const wakeReplaced = (stage: Stage): void => {
  const { world } = stage
  const paused = coordinatorOf(world)
  const pauseMillis = world.random.between(5000, 25_000)
  world.pause(paused, pauseMillis)
  world.at(world.now + pauseMillis - 100, () => {
    isolate(stage, allBut(world, paused), 40_000)
    forget(stage)
  })
}

/** The others may not even have read its lease. */
const forgetSuccessor = (stage: Stage): void => {
  const { database, world } = stage
  const epoch = database.record.lease?.epoch
  const delayMillis = world.random.pick([10, 500, 3000, 9000]) * world.random.between(0.6, 1)
  const watchLease = (): void => {
    const { lease } = database.record
    if (lease?.holder === undefined || lease.epoch === epoch) return world.at(world.now + 5, watchLease)
    const successor = lease.holder.slice(0, 1)
    cutBetween(world, bothWays([successor], allBut(world, successor)), 40_000)
    world.at(world.now + delayMillis, () => {
      afflict(stage, database.cutOff, [successor], 40_000)
      forget(stage)
    })
  }
  resign(stage)
  watchLease()
}

/** A process wakes without a cover at an empty store, follows the next coordinator, and replaces it. */
const succeedAfterGap = (stage: Stage): void => {
  const { failOverMillis, intervalMillis, leaseMillis, watch, world } = stage
  const late = world.random.pick(allBut(world, coordinatorOf(world)))
  isolate(stage, [late], 10_000)
  world.at(world.now + 9000, () => {
    // The others notice the loss a moment after it.
    afflict(stage, stage.database.refused, allBut(world, late), 3000)
    forget(stage)
  })
  world.at(world.now + 35_000, () => {
    watch.measureFromNow()
    for (const id of allBut(world, late)) world.crash(id)
  })
  const unownedMillisMax = failOverMillis + leaseMillis + 2 * intervalMillis
  world.at(world.now + 60_000, () => watch.expect({ unownedMillisMax, startsMax: Infinity, stopsMax: Infinity }))
}

/** Pauses, cuts and handovers, while Redis restarts with any of its earlier states. */
const chaos = (stage: Stage, old: Backup): void => {
  const { database, world } = stage
  const { members, random } = world
  const backups = [emptyBackup, old]
  const some = () => [random.pick([coordinatorOf(world), ...members]), random.pick(members)]
  const faults = [
    () => resign(stage),
    () => world.pause(random.pick(some()), random.between(100, 15_000)),
    () => isolate(stage, some(), random.between(1000, 20_000)),
    () => cutBetween(world, bothWays(some(), members), random.between(1000, 20_000)),
    () => afflict(stage, database.cutOff, random.pick([some(), members]), random.between(1000, 20_000)),
    () => forget(stage, random.pick(backups)),
    () => forget(stage, backups.at(-1))
  ]
  for (let at = world.now; at < settledMillis + 50_000; at += random.between(0, 6000))
    world.at(at, () => {
      random.pick(faults)()
      backups.push(database.backUp())
    })
}

/** With Redis, a store that forgets does not even cause two leaders. */
const atRedis = (scenario: ShardScenario): ShardScenario => ({
  ...scenario,
  isRedis: true,
  plan(stage) {
    stage.watch.expectOneLeader()
    return scenario.plan(stage)
  }
})

const { outageMillis: _, ...withoutOption } = scripted("Redis restarts", restartStore)

/** The first scenario shows that the bound of the next two is that of a cluster without the option. */
export const forgetfulOutages: ReadonlyArray<ShardScenario> = [
  atRedis(withoutOption),
  atRedis(scripted("Redis restarts, with storeOutage", restartStore)),
  scripted("store restarts, with storeOutage", restartStore),
  scripted("replaced coordinator wakes at an empty store", wakeReplaced),
  atRedis(scripted("replaced coordinator wakes at an empty Redis", wakeReplaced)),
  scripted("a process without a cover holds nobody up", succeedAfterGap),
  scripted("store forgets a new coordinator", forgetSuccessor),
  atRedis(scripted("Redis forgets a new coordinator", forgetSuccessor)),
  {
    ...atRedis(scripted("Redis forgets a new coordinator, beside a shorter ttl", forgetSuccessor)),
    hasHasty: true
  },
  { ...atRedis(scripted("chaos at Redis, with storeOutage", chaos)), isWild: true }
]
