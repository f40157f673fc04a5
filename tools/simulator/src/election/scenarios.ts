/** The faults that elections are tried under; times are ms of real time. */
import { allBut, bothWays, cloneFor, cutBetween, restart, slowLinks, startAll } from "../faults.ts"
import type { World } from "../World.ts"
import type { Contender } from "./Contender.ts"
import { storeId } from "./storeContender.ts"

/** A script of faults. */
export interface Scenario {
  readonly name: string
  readonly durationMillis: number
  /** When the fault begins; gaps before it belong to the start. */
  readonly faultAtMillis: number
  /** Longest time that a leader's work needs to stop; beyond the drain time the lease runs out first. */
  readonly stopMillisMax: number
  /** Whether the fault is one of the store, which only the strategy `lease` has. */
  readonly needsStore: boolean
  /** Until when two may lead, as the documentation says of this fault; default never. */
  readonly twoLeadersUntilMillis?: number
  /** How many machines the nodes share. Default: the seed decides. */
  readonly machines?: number
  inject<M, N extends Contender<M>>(world: World<M, N>): void
}

const faultAt = 200_000
const settle = 400_000

const stopMillisMax = 50

const scripted = (
  name: string,
  fault: <M, N extends Contender<M>>(world: World<M, N>) => void,
  durationMillis = faultAt + settle
): Scenario => ({
  name,
  durationMillis,
  faultAtMillis: faultAt,
  stopMillisMax,
  needsStore: false,
  inject(world) {
    // a starts first so that it leads when the fault comes
    for (const [index, id] of world.members.entries()) world.at(index * 10, () => world.start(id))
    world.at(faultAt, () => fault(world))
  }
})

const ofStore = (name: string, fault: <M, N extends Contender<M>>(world: World<M, N>) => void): Scenario => ({
  ...scripted(name, fault),
  needsStore: true
})

/** How long the cut lasts behind which the leader has a clone, and how long a lease outlasts it. */
const cloneCutMillis = 60_000
const leaseMillis = 4000

/**
 * The leader's clone and as many nodes as make a majority with it are cut off from the rest. The clone stays when the
 * cut ends.
 */
const cloneBehindCut = <M, N extends Contender<M>>(world: World<M, N>): void => {
  const others = world.members.filter((id) => id !== "a")
  const beside = others.slice(0, Math.floor(world.members.length / 2))
  const rest = ["a", ...others.slice(beside.length)]
  cutBetween(world, bothWays([...beside, world.clone("a")], rest), cloneCutMillis)
}

/** Restarts one node after the other, twice, as for an upgrade. A leader hands over first, as it does on SIGTERM. */
const rollingRestart = (apartMillis: number): Scenario =>
  scripted(`rolling restart, ${apartMillis / 1000} s apart`, (world) => {
    const firstMillis = world.now + world.random.between(0, 1000)
    for (const [index, id] of [...world.members, ...world.members].entries()) {
      const atMillis = firstMillis + index * apartMillis
      world.at(atMillis, () => world.tell(id, (node, now) => node.stepDown(now, undefined)))
      world.at(atMillis + 2 * stopMillisMax, () => restart(world, id, world.random.between(200, 1500)))
    }
  })

/** Crashes only the node's process, so that its machine proves the death. It comes back after a while. */
const kill = <M, N extends Contender<M>>(world: World<M, N>, id: string, downMillis: number): void => {
  world.seats.find((seat) => seat.id === id)?.node?.process?.die()
  restart(world, id, downMillis)
}

/** Crashes all nodes on this node's machine. */
const losePower = <M, N extends Contender<M>>(world: World<M, N>, id: string, downMillis: number): void => {
  const machine = world.seats.find((seat) => seat.id === id)?.node?.process?.machine
  // A clone ends by itself.
  for (const seat of world.seats.filter((one) => one.id === one.nodeId))
    if (machine !== undefined && seat.node?.process?.machine === machine) restart(world, seat.id, downMillis)
  machine?.clear()
}

/** What the store sends. */
const answersOf = <M, N extends Contender<M>>(world: World<M, N>): ReadonlyArray<readonly [string, string]> =>
  world.members.map((id) => [storeId, id])

/** One-fault scenarios of the specification's table, then random faults. */
export const scenarios: ReadonlyArray<Scenario> = [
  scripted("cut a-b 60 s", (world) => cutBetween(world, bothWays(["a"], ["b"]), 60_000)),
  scripted("one-way a->b 60 s", (world) => cutBetween(world, [["a", "b"]], 60_000)),
  scripted("a isolated 30 s", (world) => cutBetween(world, bothWays(["a"], allBut(world, "a")), 30_000)),
  scripted("a crashes, back after 30 s", (world) => restart(world, "a", 30_000)),
  { ...scripted("a is killed beside the others", (world) => kill(world, "a", 30_000)), machines: 1 },
  scripted("a is killed, back after 0.5 s", (world) => kill(world, "a", 500)),
  // So short that only some nodes count it dead. A pause first puts their heartbeats out of step.
  scripted("a crashes, back after 3 s", (world) => {
    for (const id of allBut(world, "a", storeId)) world.pause(id, world.random.between(1000, 2000))
    world.at(world.now + 5000, () => restart(world, "a", world.random.between(2500, 4500)))
  }),
  scripted("a hands over", (world) => world.tell("a", (node, now) => node.stepDown(now, undefined))),
  scripted("a paused 10 s", (world) => world.pause("a", 10_000)),
  scripted("b restarts, a healthy", (world) => restart(world, "b", world.random.between(200, 3000))),
  rollingRestart(5000),
  rollingRestart(10_000),
  scripted("a,b split 30 s", (world) => cutBetween(world, bothWays(["a", "b"], allBut(world, "a", "b")), 30_000)),
  scripted("wall clocks jump 1 h", (world) => {
    for (const id of world.members) world.jumpWallClock(id, id === "a" ? -3_600_000 : 3_600_000)
  }),
  scripted("a cloned for 60 s", (world) => cloneFor(world, "a", 60_000)),
  {
    ...scripted("a cloned behind a cut", cloneBehindCut),
    twoLeadersUntilMillis: faultAt + cloneCutMillis + leaseMillis
  },
  ofStore("store down 30 s", (world) => restart(world, storeId, 30_000)),
  ofStore("store hangs 30 s", (world) => world.pause(storeId, 30_000)),
  ofStore("store's answers lost 30 s", (world) => cutBetween(world, answersOf(world), 30_000)),
  ofStore("takeover's answer lost", (world) => {
    restart(world, "a", 30_000)
    cutBetween(world, answersOf(world), 6000)
  }),
  ofStore("zombie candidates", (world) => {
    // Calls travel for so long that candidates are stopped between a takeover and its answer.
    restart(world, "a", 30_000)
    slowLinks(world, { delayMillisMin: 100, delayMillisMax: 600 }, 8000)
    for (const id of world.members)
      world.at(world.now + world.random.between(3500, 5500), () => world.pause(id, 10_000))
  }),
  {
    name: "cold start, 2 s spread",
    durationMillis: settle,
    faultAtMillis: 0,
    stopMillisMax,
    needsStore: false,
    inject: (world) => startAll(world, 2000)
  },
  {
    name: "chaos",
    durationMillis: 1_200_000,
    faultAtMillis: 0,
    stopMillisMax: 12_000,
    needsStore: false,
    inject: (world) => chaos(world)
  }
]

/**
 * Random faults every few seconds, several at once: cuts, pauses, crashes of processes and machines, clones, handovers,
 * slow disks, and bursts of loss, delay and duplicates.
 */
const chaos = <M, N extends Contender<M>>(world: World<M, N>): void => {
  startAll(world, 2000)
  // Without those of clones, which therefore reach every voter.
  const places = allBut(world)
  const somewhere = (): string => world.random.pick(places)
  const faults: ReadonlyArray<() => void> = [
    () => cutBetween(world, bothWays([somewhere()], [somewhere()]), world.random.between(500, 30_000)),
    () => cutBetween(world, [[somewhere(), somewhere()]], world.random.between(500, 30_000)),
    () => {
      const lone = somewhere()
      const others = places.filter((place) => place !== lone)
      cutBetween(world, bothWays([lone], others), world.random.between(500, 20_000))
    },
    () => world.pause(somewhere(), world.random.between(100, 12_000)),
    () => {
      const to = world.random.chance(0.5) ? world.random.pick(world.members) : undefined
      for (const id of world.members) world.tell(id, (node, now) => node.stepDown(now, to))
    },
    () => {
      world.syncMillisMax = world.random.between(100, 5000)
      world.at(world.now + world.random.between(500, 10_000), () => {
        world.syncMillisMax = 5
      })
    },
    () => restart(world, somewhere(), world.random.between(10, 15_000)),
    () => {
      const leader = world.seats.find(({ id, node, nodeId }) => id === nodeId && node?.leadsUntil() !== undefined)?.id
      const victim = (world.random.chance(0.7) ? leader : undefined) ?? world.random.pick(world.members)
      const strike = world.random.chance(0.9) ? kill : losePower
      strike(world, victim, world.random.between(10, world.random.pick([1000, 5000])))
    },
    () => cloneFor(world, world.random.pick(world.members), world.random.between(500, 40_000)),
    () => {
      const loss = world.random.between(0, 0.3)
      const delayMillisMax = world.random.between(5, 800)
      slowLinks(world, { loss, duplication: 0.2, delayMillisMax }, world.random.between(500, 10_000))
    }
  ]
  const next = (): void => {
    world.random.pick(faults)()
    world.at(world.now + world.random.between(2000, 30_000), next)
  }
  world.at(10_000, next)
}

/** The same faults, but for clones. */
export const withoutClones = (scenario: Scenario): Scenario => ({
  ...scenario,
  inject: (world) => {
    const crash = world.crash.bind(world)
    const nobody = "nobody"
    world.clone = () => nobody
    world.crash = (id) => (id === nobody ? undefined : crash(id))
    scenario.inject(world)
  }
})
