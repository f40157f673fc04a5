/**
 * One simulated run of bounded reads: cuts, slow links, long writes, pauses and restarts, on clocks that drift, with a
 * judge that knows the real time.
 */
import { bothWays, cutBetween, restart } from "../faults.ts"
import type { Link } from "../Network.ts"
import { type SimulatedNode, World } from "../World.ts"
import { type Log, startMajority, startReplica } from "./engine.ts"
import type { Message, SendLocally } from "./messages.ts"
import { clockSkew, Reader, type Rule } from "./Reader.ts"

/** What one run found. */
export interface ReadsOutcome {
  readonly asked: number
  /** By the replica, and by the cache. */
  readonly served: number
  readonly cached: number
  readonly tooOld: number
  /** The oldest answer, as a part of its bound. */
  readonly worstShare: number
  /** Whether the replica served reads again after the last fault. */
  readonly hasRecovered: boolean
}

type ReadsWorld = World<Message, SimulatedNode<Message>>

const faultsUntilMillis = 30_000
/** Enough for the last fault to end and for the slowest replica to catch up. */
const recoveryMillisMax = 300_000

/** The same seed gives the same run. */
export const runReads = (seed: number, without?: Rule): ReadsOutcome => {
  const log: Log = { position: 0, writes: [] }
  const counts = { asked: 0, served: 0, cached: 0, tooOld: 0, worstShare: 0, hasRecovered: false }
  let runs = 0
  const sendLocally: SendLocally = (to, message) =>
    world.at(world.now + world.random.between(0.1, world.random.chance(0.05) ? 150 : 5), () =>
      world.tell(to, (node, nowMillis) => node.receive(nowMillis, "local", message))
    )
  const beginRead = (kind: "gate" | "cache") => {
    const beganMillis = world.now
    if (kind === "gate") counts.asked += 1
    return (position: number) => {
      const missed = log.writes.find((write) => write.position > position)
      const share = (beganMillis - (missed?.atMillis ?? Infinity)) / stalenessMillis
      counts[kind === "gate" ? "served" : "cached"] += 1
      if (share > 1) counts.tooOld += 1
      counts.worstShare = Math.max(counts.worstShare, share)
      if (kind === "gate" && beganMillis > faultsUntilMillis) counts.hasRecovered = true
    }
  }
  const world: ReadsWorld = new World({
    seed,
    members: ["majority", "replica", "reader"],
    link: linkOf(seed % 2 === 0 ? 128 : 2),
    clockSkew,
    start: (context): SimulatedNode<Message> => {
      if (context.id === "majority") return startMajority(context, log)
      if (context.id === "replica") return startReplica(context, { log, run: String((runs += 1)), sendLocally })
      return new Reader(context, { stalenessMillis, without, sendLocally, beginRead })
    }
  })
  const stalenessMillis: number = world.random.pick([1000, 2000, 5000])
  for (const id of world.members) world.start(id)
  keepWriting(world, log)
  for (let at = 2000; at < faultsUntilMillis; at += world.random.between(200, 6000))
    world.at(at, () => injectFault(world))
  const calmLink = world.network.link
  world.run(faultsUntilMillis)
  world.network.link = calmLink
  while (!counts.hasRecovered && world.now < recoveryMillisMax) world.run(world.now + 1000)
  return counts
}

const linkOf = (oneWayMillis: number): Link => ({
  delayMillisMin: oneWayMillis,
  delayMillisMax: oneWayMillis * 1.2,
  loss: 0,
  duplication: 0
})

/** Writes in bursts, with rests in which the cache renews its entry. A write is acknowledged as early as it can be. */
const keepWriting = (world: ReadsWorld, log: Log): void => {
  if (world.now > faultsUntilMillis) return
  log.position += 1
  log.writes.push({ position: log.position, atMillis: world.now })
  const { random } = world
  world.at(world.now + (random.chance(0.02) ? random.between(1000, 8000) : random.between(1, 150)), () =>
    keepWriting(world, log)
  )
}

const injectFault = (world: ReadsWorld): void => {
  const { random } = world
  const millis = random.between(100, 8000)
  const local = random.pick(["replica", "replica", "reader"])
  random.pick([
    () => cutBetween(world, bothWays(["majority"], ["replica", "reader"]), millis),
    // The replica's log is stuck behind a large write, while confirmations pass.
    () => cutBetween(world, [["majority", "replica"]], millis),
    () => world.seats.some(({ id, node }) => id === local && node !== undefined) && world.pause(local, millis),
    () => restart(world, local, random.pick([1, random.between(1, 3000)])),
    () => restart(world, "replica", random.between(1, 50)),
    () => world.tell("replica", (node, nowMillis) => node.receive(nowMillis, "local", { _tag: "LongWrite", millis })),
    () => {
      world.network.link = {
        ...linkOf(random.between(1, 600)),
        loss: random.pick([0, 0.2]),
        duplication: 0.05,
        straggling: 0.05
      }
    }
  ])()
}
