/**
 * Rolling deploys that change the voters or the lease of a leased quorum. They pause, roll back, and restart nodes on
 * the way.
 */
import type { LeaseMessage } from "@coterie/election/-/src/strategies/leasedQuorum/core/leaseMessages.ts"

import { bothWays, calm, cutBetween, restart } from "../faults.ts"
import { World } from "../World.ts"
import { LeasedContender } from "./leasedContender.ts"
import { type ElectionMeasure, measureElection } from "./measure.ts"
import { timing } from "./run.ts"

interface Settings {
  /** One letter for each voter. */
  readonly voters: string
  readonly leaseMillis: number
}

/** A change of the election's settings. */
export interface Deploy {
  readonly name: string
  readonly from: Settings
  readonly to: Settings
  /**
   * Whether half of the runs deliver only between nodes that list each other, as heartbeats over HTTP do. SWIM delivers
   * to all.
   */
  readonly overHttp: boolean
  /** The nodes that get the new settings behind a network cut, which leaves each side with a leader. */
  readonly behindCut?: string
  /**
   * A node that receives nothing for the first 30 s of the deploy. As the leader, it misses that its voters have
   * restarted.
   */
  readonly deaf?: string
}

const settings = (voters: string, leaseMillis = timing.leaseMillis): Settings => ({ voters, leaseMillis })

/** Every deploy that is simulated. */
export const deploys: ReadonlyArray<Deploy> = [
  { name: "deploy adds a voter", from: settings("abc"), to: settings("abcd"), overHttp: true },
  { name: "deploy adds two voters", from: settings("bcd"), to: settings("abcde"), overHttp: true },
  { name: "deploy removes two voters", from: settings("abcde"), to: settings("bcd"), overHttp: true },
  // Over HTTP, c and d hear no voter of the other's quorum, so they can win at the same moment.
  { name: "deploy replaces a voter", from: settings("abc"), to: settings("abd"), overHttp: false },
  {
    name: "deploy shortens the lease",
    from: settings("abc", 30_000),
    to: settings("abc"),
    overHttp: true,
    deaf: "a"
  },
  { name: "deploy lengthens the lease", from: settings("abc"), to: settings("abc", 30_000), overHttp: true },
  {
    name: "deploy behind a cut",
    from: settings("abc"),
    to: settings("abcde"),
    overHttp: true,
    behindCut: "cde"
  }
]

type Cluster = World<LeaseMessage, LeasedContender>

const stopMillisMax = 50
const faultAtMillis = 10_000
const cutMillis = 30_000

/** Runs a deploy. It fails if two nodes lead, or if none leads soon after it has reached all nodes. */
export const runDeploy = ({ behindCut, deaf, from, overHttp, to }: Deploy, seed: number): ElectionMeasure => {
  const members = [...new Set(from.voters + to.voters)].toSorted()
  const deployed = new Map(members.map((id) => [id, from]))
  const settingsOf = (id: string) => deployed.get(id) ?? from
  const isRefused = (sender: string, receiver: string) =>
    overHttp && seed % 2 === 0 && !settingsOf(receiver).voters.includes(sender)
  const world: Cluster = new World({
    seed,
    members,
    link: { ...calm, delayMillisMax: seed % 3 === 0 ? 100 : calm.delayMillisMax },
    clockSkew: timing.drift,
    start: (context, now) => {
      const { leaseMillis, voters } = settingsOf(context.id)
      const send = (receiver: string, message: LeaseMessage) => {
        if (!isRefused(context.id, receiver)) context.send(receiver, message)
      }
      return new LeasedContender({ ...context, send }, now, {
        timing: { ...timing, leaseMillis, guardMillis: leaseMillis / 20 },
        voters: voters.split(""),
        stopMillisMax,
        nameless: false
      })
    }
  })
  const replace = (id: string, next: Settings, downMillis: number): void => {
    deployed.set(id, next)
    if (next.voters.includes(id)) restart(world, id, downMillis)
    else world.crash(id)
  }

  // The leader that gives way must hear of the other, and stop its work.
  const twoLeadersUntilMillis = behindCut === undefined ? 0 : faultAtMillis + cutMillis + 3 * timing.heartbeatMillis
  const result = measureElection(world, { faultAtMillis, twoLeadersUntilMillis }, [])
  for (const id of from.voters) world.start(id)
  world.run(faultAtMillis)
  if (deaf !== undefined)
    cutBetween(
      world,
      members.map((id) => [id, deaf]),
      cutMillis
    )
  if (behindCut !== undefined) {
    const rest = members.filter((id) => !behindCut.includes(id))
    cutBetween(world, bothWays(behindCut.split(""), rest), cutMillis)
    for (const id of behindCut) replace(id, to, 1000)
    world.run(world.now + 2 * cutMillis)
  }

  const order = members
    .map((id) => ({ id, rank: world.random.next() }))
    .toSorted((a, b) => a.rank - b.rank)
    .map(({ id }) => id)
  const rollsBack = behindCut === undefined && world.random.chance(0.3)
  const reached = rollsBack ? order.slice(0, -1) : order
  for (const id of reached) roll(world, id, (downMillis) => replace(id, to, downMillis))
  for (const id of rollsBack ? reached : []) roll(world, id, (downMillis) => replace(id, from, downMillis))

  // A restarted voter counts again after a lease, and a removed leader's lease must run out.
  world.run(world.now + 2 * (rollsBack ? from : to).leaseMillis + 10_000)
  const measure = result()
  const leads = world.seats.some(({ node }) => node?.leadsUntil() !== undefined)
  return { ...measure, broken: measure.broken ?? (leads ? undefined : "no node leads after the deploy") }
}

/**
 * Replaces one node, with or without a handover. During the pause that follows, leadership may fall vacant with both
 * sides ready to bid.
 */
const roll = (world: Cluster, id: string, replace: (downMillis: number) => void): void => {
  const { random } = world
  const pass = (millis: number) => world.run(world.now + millis)
  const resign = (leader: string) => world.tell(leader, (node, now) => node.stepDown(now, undefined))
  if (random.chance(0.5)) resign(id)
  pass(2 * stopMillisMax)
  const downMillis = random.between(200, 5000)
  replace(downMillis)
  pass(downMillis + random.between(0, 15_000))
  while (random.chance(0.4)) {
    const running = world.seats.filter(({ node }) => node !== undefined).map((seat) => seat.id)
    if (random.chance(0.5)) running.forEach(resign)
    else restart(world, random.pick(running), random.between(200, 3000))
    pass(random.between(3000, 15_000))
  }
}
