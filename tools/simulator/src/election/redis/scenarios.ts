/**
 * Faults of Redis. Each is over within 30 s. No process starts just when the lease is missing: it could not know of the
 * old leader, as the manual says.
 */
import { bothWays, cutBetween, restart } from "../../faults.ts"
import type { World } from "../../World.ts"
import type { Contender } from "../Contender.ts"
import type { Message } from "./Client.ts"
import { type Data, empty, replTimeoutMillis, type Servers, servers } from "./Servers.ts"

/** What a fault strikes. */
export interface Stage {
  readonly world: World<Message, Contender<Message>>
  readonly store: Servers
}

const splitMillis = 3 * replTimeoutMillis

const later = ({ world }: Stage, millis: number, action: () => void) => world.at(world.now + millis, action)

const replicasOf = ({ store }: Stage) => servers.filter((server) => server !== store.primary)

const leaderOf = ({ world }: Stage): string =>
  world.seats.find(({ node }) => node?.leadsUntil() !== undefined)?.id ?? world.random.pick(world.members)

const handOver = ({ world }: Stage) =>
  world.members.forEach((id) => world.tell(id, (node, now) => node.stepDown(now, undefined)))

const restartAll = ({ world }: Stage) =>
  world.members.forEach((id) => restart(world, id, world.random.between(10, 500)))

/** Cuts `side` off from all other servers and witnesses, and from those `processes` that are not on it. */
const cutOff = (
  { store, world }: Stage,
  side: ReadonlyArray<string>,
  processes: ReadonlyArray<string>,
  forMillis = splitMillis
) => {
  const rest = [...processes, ...servers, ...store.observers].filter((id) => !side.includes(id))
  cutBetween(world, bothWays(side, rest), forMillis)
}

/** The primary and one replica are cut off with `others`, and the other replica is promoted. */
const split = (stage: Stage, others: ReadonlyArray<string>, processes: ReadonlyArray<string>) => {
  const { store, world } = stage
  const promoted = world.random.pick(replicasOf(stage))
  cutOff(stage, [...servers.filter((server) => server !== promoted), ...others], processes)
  later(stage, world.random.between(1000, 8000), () => store.promote(promoted))
}

const crashPrimary = (stage: Stage) => {
  const { store, world } = stage
  const old = store.primary
  store.promote(world.random.pick(replicasOf(stage)))
  store.demote(old)
}

const reload = ({ store, world }: Stage, data: Data) => {
  store.ids.set(store.primary, `restarted ${world.now}`)
  store.write(store.primary, data)
}

/** The lease goes to another holder, and the server then falls back to what it had just after the release. */
const loseTakeOver = (stage: Stage, loss: (kept: Data) => void) => {
  const { store, world } = stage
  handOver(stage)
  later(stage, 60, () => {
    const kept = store.data.get(store.primary) ?? empty
    cutBetween(world, bothWays([store.primary], replicasOf(stage)), 5000)
    later(stage, world.random.between(500, 3000), () => {
      loss(kept)
      if (world.random.chance(0.5)) restart(world, world.random.pick(world.members), 10)
    })
  })
}

const forgetting = (stage: Stage) => {
  const { store, world } = stage
  const { members, random } = world
  random.pick([
    () => void store.write(store.primary, empty),
    () => reload(stage, empty),
    () => loseTakeOver(stage, (kept) => reload(stage, kept)),
    () => loseTakeOver(stage, () => crashPrimary(stage)),
    () => loseTakeOver(stage, () => [crashPrimary(stage), restartAll(stage)]),
    () => {
      cutOff(stage, [store.primary, random.pick(members)], members, 20_000)
      later(stage, random.between(100, 8000), () => store.promote(random.pick(replicasOf(stage))))
    },
    () => world.pause(random.pick(members), random.between(100, 12_000)),
    () => restart(world, random.pick(members), random.between(10, 15_000))
  ])()
}

/** One fault each, by name. */
export const redisScenarios = {
  forgetting,
  /** All processes reach everything. */
  split: (stage) => {
    split(stage, [], [])
    stage.store.closeConnections()
  },
  "start during a split": (stage) => {
    const { store, world } = stage
    split(stage, [], [])
    store.closeConnections()
    restartAll(stage)
    later(stage, world.random.between(1000, 15_000), () => restart(world, world.random.pick(world.members), 10))
  },
  /** Two processes stay with the old primary, which drops the silent replica after `repl-timeout`. */
  "silent cut": (stage) => {
    const { members, random } = stage.world
    const beyond = random.pick(members)
    split(
      stage,
      members.filter((id) => id !== beyond),
      members
    )
  },
  /** A witness has voted for the failover, but is cut off with the old primary before it learns the result. */
  "witness misses the result": (stage) => {
    const { store, world } = stage
    const promoted = world.random.pick(replicasOf(stage))
    const side = [store.primary, world.random.pick(store.observers), world.random.pick(world.members)]
    cutOff(stage, side, world.members)
    store.promote(promoted)
  },
  /**
   * The old primary returns just as its successor is cut off, and is promoted without ever having been a replica. Only
   * Sentinel does that.
   */
  "failover and back": (stage) => {
    const { store, world } = stage
    if (store.topology === "cluster") return
    const old = store.primary
    const promoted = world.random.pick(replicasOf(stage))
    cutOff(stage, [old, leaderOf(stage)], world.members, 15_000)
    later(stage, 1000, () => store.promote(promoted))
    later(stage, 15_000, () => {
      cutOff(stage, [promoted, leaderOf(stage)], world.members, 10_000)
      store.promote(old)
    })
  },
  /** A failover loses a release and the next takeover, so the earlier holder finds the lease in its own name. */
  "lost release": (stage) => {
    const { world } = stage
    const first = leaderOf(stage)
    cutBetween(world, bothWays([stage.store.primary], replicasOf(stage)), 5000)
    handOver(stage)
    later(stage, world.random.between(500, 3000), () => {
      crashPrimary(stage)
      const spared = new Set([first, leaderOf(stage)])
      for (const id of world.members) if (!spared.has(id)) restart(world, id, 10)
    })
  }
} satisfies Record<string, (stage: Stage) => void>

/** The name of a fault. */
export type RedisScenario = keyof typeof redisScenarios
