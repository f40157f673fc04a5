/** What can happen to shards that have state, and what it may cost them. */
import type { HostState } from "@coterie/rebalancer/-/src/shards/host/core/hostState.ts"

import { startAll } from "../../faults.ts"
import { chaos } from "../chaos.ts"
import { restartInTurn, stop } from "../restarts.ts"
import { coordinatorOf, type ShardScenario, type Stage } from "../Stage.ts"
import type { CopyCounts, StateSetup } from "./StateWorld.ts"

const usual: StateSetup = { standbys: 1, zones: 0, openMillis: 7000, warmUpMillis: 30_000, statelessChance: 0 }

/** When every copy has long been loaded after the start. */
const settledMillis = 70_000

/** A warm move: finalizers take up to 60 ms here, and the rest are round trips, one fence and two catch-ups. */
const warmGapMillis = 150

/** No load is thrown away, and no owner has to load. */
const warm = { coldStarts: 0, abandoned: 0, gapMillis: warmGapMillis }

interface Script {
  readonly setup?: Partial<StateSetup>
  readonly atStore?: boolean
  /** A node that does not start with the others. */
  readonly absent?: string
  readonly forMillis?: number
}

/** Something happens to a settled cluster, and returns the most that it may cost. */
const scripted = (
  name: string,
  { absent, atStore = false, forMillis = 80_000, setup }: Script,
  happens: (stage: Stage) => Partial<CopyCounts>
): ShardScenario => ({
  name,
  isWild: false,
  atStore,
  state: () => ({ ...usual, ...setup }),
  plan(stage) {
    const { data, watch, world } = stage
    // A first election would need the absent voter too.
    if (absent !== undefined) for (const { disk } of world.seats) disk.set("promised", 1)
    for (const id of world.members) if (id !== absent) world.at(world.random.between(0, 1000), () => world.start(id))
    const beginMillis = settledMillis + world.random.between(0, 2000)
    const endMillis = beginMillis + forMillis
    world.at(beginMillis, () => {
      data.countFromNow()
      watch.say("the script begins")
      const limits = happens(stage)
      world.at(endMillis - 1, () => {
        for (const what of ["opens", "closes", "abandoned", "coldStarts", "gapMillis"] as const)
          if (data.counts[what] > (limits[what] ?? Infinity))
            watch.fail(`${what} is ${data.counts[what].toFixed(0)}, not ${limits[what]} at most`)
      })
    })
    return { calmFromMillis: endMillis, endMillis }
  }
})

const resign = ({ world }: Stage): void =>
  world.tell(coordinatorOf(world), (node, now) => node.stepDown(now, undefined))

const hostAt = ({ world }: Stage, id: string): HostState | undefined =>
  world.seats.find((seat) => seat.id === id)?.node?.host

/** Fails unless the process is told within the time that a rolling restart may go on. */
const expectReady = (stage: Stage, id: string, withinMillis: number): void => {
  const { watch, world } = stage
  const untilMillis = world.now + withinMillis
  const poll = (): void => {
    if (hostAt(stage, id)?.isSettled === true) return
    if (world.now > untilMillis) watch.fail(`${id} is not ready`)
    else world.at(world.now + 250, poll)
  }
  poll()
}

const drain = ({ world }: Stage, id: string): void => world.tell(id, (node, now) => node.drain(now, true))

/** Random faults to processes and to the users' code, with processes that keep no copies in half of the runs. */
const chaosWithCopies = (name: string, atStore: boolean): ShardScenario => ({
  name,
  isWild: true,
  atStore,
  state: (random) => ({
    standbys: random.pick([0, 1, 1, 2]),
    zones: random.pick([0, 2, 3]),
    openMillis: random.pick([50, 1000, 4000]),
    warmUpMillis: 15_000,
    statelessChance: random.pick([0, 0.3])
  }),
  plan(stage) {
    const { calmFromMillis, endMillis } = chaos(stage)
    stage.data.isWild = true
    stage.world.at(calmFromMillis, () => (stage.data.isWild = false))
    // A clone that a restart has revived would live on, and it is not calm while two processes have one name.
    stage.world.at(calmFromMillis + 1, () => {
      for (const { id, nodeId } of stage.world.seats) if (id !== nodeId) stage.world.crash(id)
    })
    // A step that has just begun to hang has its time, and a move that was given up rests.
    return { calmFromMillis, endMillis: endMillis + 120_000 }
  }
})

/** Scripts of one event, then random faults. */
export const copyScenarios: ReadonlyArray<ShardScenario> = [
  scripted("warm join", { absent: "c" }, ({ world }) => {
    world.start("c")
    return { ...warm, opens: 14 }
  }),
  scripted("warm drain", { setup: { standbys: 0 } }, (stage) => {
    drain(stage, stage.world.random.pick(stage.world.members))
    return { ...warm, opens: 4 }
  }),
  scripted("warm stop", {}, ({ world }) => {
    stop(world, world.random.pick(world.members), () => {})
    return warm
  }),
  scripted("warm stop of the coordinator", { atStore: true }, ({ watch, world }) => {
    const stopped = coordinatorOf(world)
    // A process that still took it for an owner would wait for the next coordinator with its calls.
    stop(world, stopped, () => {
      for (const { id, node } of world.seats) {
        const { nodes = [], owners = [] } = node?.host.owners ?? {}
        if ([...owners].some((owner) => (nodes[owner] ?? stopped) === stopped))
          watch.fail(`${id} does not know the new owners`)
      }
    })
    return warm
  }),
  scripted("warm rolling restart", { forMillis: 250_000 }, ({ world }) => {
    restartInTurn(world, [...world.members])
    return { coldStarts: 0, gapMillis: warmGapMillis }
  }),
  scripted("warm crash", {}, ({ world }) => {
    world.crash(world.random.pick(world.members))
    return { coldStarts: 0 }
  }),
  scripted("zone crashes", { setup: { zones: 2 }, atStore: true }, ({ data, world }) => {
    const zone = data.zoneOf(world.random.pick(world.members))
    for (const id of world.members) if (data.zoneOf(id) === zone) world.crash(id)
    return { coldStarts: 0 }
  }),
  scripted("copies change coordinator", {}, (stage) => {
    resign(stage)
    return { opens: 0, closes: 0, gapMillis: 0 }
  }),
  scripted("move changes coordinator", { absent: "c", setup: { standbys: 0 } }, (stage) => {
    stage.world.start("c")
    stage.world.at(stage.world.now + stage.world.random.between(3000, 12_000), () => resign(stage))
    return { coldStarts: 0, abandoned: 0, opens: 4 }
  }),
  scripted("copies lose the store", { atStore: true }, ({ data, database, world }) => {
    data.isDown = true
    for (const id of world.members) database.cutOff.add(id)
    world.at(world.now + world.random.between(10_000, 20_000), () => {
      data.isDown = false
      database.cutOff.clear()
    })
    return { opens: 0, closes: 0 }
  }),
  scripted("copies lose the data", {}, ({ data, world }) => {
    data.isDown = true
    world.at(world.now + world.random.between(5000, 30_000), () => (data.isDown = false))
    // Copies get warm again one after the other, and no shard may move for that.
    return { opens: 0, closes: 0, gapMillis: 0 }
  }),
  scripted("owner cannot catch up", { forMillis: 160_000 }, (stage) => {
    const { data, leaseMillis, watch, world } = stage
    const broken = world.random.pick(world.members)
    data.failing.add(broken)
    world.at(world.now + 3 * leaseMillis, () => {
      if (hostAt(stage, broken)?.shards.size !== 0) watch.fail(`${broken} keeps shards that it cannot serve`)
    })
    world.at(world.now + 50_000, () => data.failing.clear())
    return { coldStarts: 0 }
  }),
  scripted("learner is slow", { absent: "c", forMillis: 220_000 }, (stage) => {
    const { data, world } = stage
    data.slow.add("c")
    world.start("c")
    expectReady(stage, "c", 2 * data.setup.warmUpMillis)
    world.at(world.now + 100_000, () => data.slow.clear())
    return { coldStarts: 0, gapMillis: warmGapMillis }
  }),
  scripted("too many standbys", { absent: "c", setup: { standbys: 10 } }, (stage) => {
    stage.world.start("c")
    // It loads every shard, two at a time.
    expectReady(stage, "c", (stage.data.shards / 2 + 2) * stage.data.setup.openMillis)
    return { ...warm, opens: stage.data.shards, closes: 0 }
  }),
  scripted("cold start", { atStore: true }, ({ data, world }) => {
    for (const id of world.members) world.crash(id)
    startAll(world, 1000)
    return { abandoned: 0, opens: 2 * data.shards }
  }),
  scripted("learner hangs", { setup: { standbys: 0 }, forMillis: 200_000 }, (stage) => {
    const { data, watch, world } = stage
    const drained = world.random.pick(world.members)
    for (const id of world.members) data.stuck.add(id)
    drain(stage, drained)
    const held = () => hostAt(stage, drained)?.shards.size ?? 0
    const before = held()
    const { warmUpMillis } = data.setup
    world.at(
      world.now + 0.9 * warmUpMillis,
      () => held() < before && watch.fail("a shard left before its learner had had its time")
    )
    world.at(world.now + 1.1 * warmUpMillis, () => {
      if (held() > 0) watch.fail("a learner holds up the drain for longer than warmUp")
      data.stuck.clear()
    })
    return {}
  }),
  chaosWithCopies("chaos with copies", false),
  chaosWithCopies("chaos with copies at a store", true)
]
