/**
 * What goes wrong around agents: they die, also in the middle of a handover, cannot hear each other, and their engine
 * elects whom it likes.
 */
import type { World } from "../World.ts"
import type { EngineGroup } from "./EngineGroup.ts"
import type { PlacementAgent, SentReport } from "./PlacementAgent.ts"
import type { Watch } from "./Watch.ts"

/** Where faults happen. */
export interface FaultyGrounds {
  readonly world: World<SentReport, PlacementAgent>
  readonly group: EngineGroup
  readonly watch: Watch
  /** Moves a node to another place, so that its distances change. */
  readonly settle: (id: string) => void
  /** Has something happen to the next agent that calls for a handover, before its call is over. */
  readonly onNextCall: (act: (from: string) => void) => void
  /** From where a balancer wants the group to be led, if from anywhere. */
  readonly balancer: { wanted: string | undefined }
  /** The last fault ends then. */
  readonly untilMillis: number
}

const minute = 60_000

/** One fault after the other: some in quick succession, others up to 40 minutes apart. */
export const injectFaults = (grounds: FaultyGrounds): void => {
  const { untilMillis, world } = grounds
  const { random } = world
  const someone = () => random.pick(world.members)
  const faults = [
    () => restartAgent(grounds, someone()),
    // The deposed leader's node believes for a while that it still leads, so two agents decide.
    () => elect(grounds, random.between(0, 20_000)),
    () => killEngine(grounds, someone()),
    () => deafen(grounds, someone()),
    () => drain(grounds, someone()),
    () => move(grounds, someone()),
    () => assign(grounds, random.chance(0.7) ? someone() : undefined),
    () => grounds.onNextCall((from) => after(grounds, [0, 300], () => restartAgent(grounds, from)))
  ]
  const next = (): void => {
    if (world.now >= untilMillis) return
    random.pick(faults)()
    const pauseMillis = random.chance(0.5) ? random.between(0, 5 * minute) : random.between(minute, 40 * minute)
    world.at(world.now + pauseMillis, next)
  }
  world.at(5 * minute, next)
}

/** Does something after a time between these, in ms. */
const after = (
  { untilMillis, world }: FaultyGrounds,
  [least, most]: readonly [number, number],
  action: () => void
): void => {
  world.at(Math.max(world.now, Math.min(world.now + world.random.between(least, most), untilMillis)), action)
}

const restartAgent = (grounds: FaultyGrounds, id: string): void => {
  const { watch, world } = grounds
  world.crash(id)
  watch.deaf()
  watch.drains(id, undefined)
  after(grounds, [1000, 10 * minute], () => {
    world.start(id)
    hearBalancer(grounds, id)
    watch.hears(world.now)
  })
}

const living = ({ group }: FaultyGrounds) => group.voters.filter((id) => !group.down.has(id))

const elect = (grounds: FaultyGrounds, beliefMillis: number): void => {
  const { group, watch, world } = grounds
  group.elect(world.random.pick(living(grounds)), world.now, beliefMillis)
  watch.changed(world.now)
}

/** Never so many that the group loses its quorum. */
const killEngine = (grounds: FaultyGrounds, id: string): void => {
  const { group, watch, world } = grounds
  const isLast = living(grounds).length <= Math.floor(group.voters.length / 2) + 1
  if (isLast || group.down.has(id)) return
  group.down.set(id, world.now)
  watch.changed(world.now)
  if (group.leader === id) {
    group.elect(undefined, world.now)
    after(grounds, [1000, 5000], () => elect(grounds, 0))
  }
  after(grounds, [minute, 20 * minute], () => {
    group.down.delete(id)
    watch.changed(world.now)
  })
}

/** Cuts an agent off: its rows grow stale at the others, and theirs at it. */
const deafen = (grounds: FaultyGrounds, lone: string): void => {
  const { watch, world } = grounds
  const all = (change: "cut" | "heal") => {
    for (const id of world.members) {
      if (id === lone) continue
      world.network[change](lone, id)
      world.network[change](id, lone)
    }
  }
  all("cut")
  watch.deaf()
  after(grounds, [minute, 20 * minute], () => {
    all("heal")
    watch.hears(world.now)
  })
}

const drain = (grounds: FaultyGrounds, id: string): void => {
  const { watch, world } = grounds
  const tell = (isDraining: boolean) => {
    world.tell(id, (agent, nowMillis) => {
      agent.drain(nowMillis, isDraining)
      watch.drains(id, isDraining ? world.now : undefined)
    })
    watch.changed(world.now)
  }
  tell(true)
  after(grounds, [2 * minute, 20 * minute], () => tell(false))
}

/** A balancer changes its mind. */
const assign = (grounds: FaultyGrounds, node: string | undefined): void => {
  const { balancer, watch, world } = grounds
  balancer.wanted = node
  for (const id of world.members) hearBalancer(grounds, id)
  watch.changed(world.now)
}

/** An agent asks for this as soon as it starts. */
const hearBalancer = ({ balancer, group, world }: FaultyGrounds, id: string): void =>
  world.tell(id, (agent, nowMillis) => agent.assign(nowMillis, group.name, balancer.wanted))

const move = ({ settle, watch, world }: FaultyGrounds, id: string): void => {
  settle(id)
  watch.changed(world.now)
}
