/** Rollouts that replace the next voter only once the last one is ready, which means that it knows the leader. */
import type { LeaseMessage } from "@coterie/election/-/src/strategies/leasedQuorum/core/leaseMessages.ts"

import { calm } from "../faults.ts"
import { drawRollouts, type Release, stepsOf } from "../rolloutPlan.ts"
import { World } from "../World.ts"
import { LeasedContender, type StateFile } from "./leasedContender.ts"
import { type ElectionMeasure, measureElection } from "./measure.ts"
import { timing } from "./run.ts"

/** The name of the scenario. */
export const waitingRollout = "rollout that waits"

const members = ["a", "b", "c", "d", "e", "f"]
const longLeaseMillis = 20_000
const stopMillisMax = 50

/** A leader that is being removed hands over only to a voter that has been alive for the cooldown. */
const readyMillis = timing.cooldownMillis + 3 * longLeaseMillis

/** Runs one seed. It fails if two nodes lead, or if a rollout does not finish. */
export const runRollout = (seed: number): ElectionMeasure => {
  const files: Array<StateFile> = []
  const deployed = new Map<string, Release>()
  const world: World<LeaseMessage, LeasedContender> = new World({
    seed,
    members,
    link: calm,
    clockSkew: timing.drift,
    start: (context, now) => {
      const { leaseMillis, voters } = deployed.get(context.id) ?? last
      // Heartbeats over HTTP reach only the nodes that list their sender.
      const send = (to: string, message: LeaseMessage) => {
        if (seed % 2 === 1 || deployed.get(to)?.voters.includes(context.id) === true) context.send(to, message)
      }
      const settings = { ...timing, leaseMillis, guardMillis: leaseMillis / 20 }
      const options = { timing: settings, voters, files, stopMillisMax, nameless: false }
      return new LeasedContender({ ...context, send }, now, options)
    }
  })
  const { random } = world
  const pass = (millis: number) => world.run(world.now + millis)
  const seatOf = (id: string | undefined) => world.seats.find((seat) => seat.id === id)
  const start = (id: string, release: Release) => {
    deployed.set(id, release)
    world.start(id)
  }
  const becomesReady = (id: string): boolean => {
    for (const endMillis = world.now + readyMillis; world.now < endMillis; pass(250)) {
      let leader: string | undefined
      world.tell(id, (node, now) => void (leader = node.leader(now)))
      if (seatOf(leader)?.node?.leadsUntil() !== undefined) return true
    }
    return false
  }
  const stop = (id: string) => {
    if (random.chance(0.7)) world.tell(id, (node, now) => node.stepDown(now, undefined))
    pass(2 * stopMillisMax)
    world.crash(id)
    pass(random.between(200, 3000))
  }

  const leasesMillis = random.chance(0.5)
    ? [timing.leaseMillis, longLeaseMillis]
    : [longLeaseMillis, timing.leaseMillis]
  const [leaseMillis = 0, otherLeaseMillis = 0] = leasesMillis
  let last: Release = { voters: members.slice(0, random.pick([3, 3, 5])), leaseMillis }
  const { dead, hasVolumes, releases } = drawRollouts(random, last, { otherLeaseMillis, spare: "f" })
  for (const id of members) world.jumpWallClock(id, 1e9 + random.between(-500, 500))
  const result = measureElection(world, { faultAtMillis: 10_000 }, [])
  const stalled = (id: string) => ({ ...result(), broken: result().broken ?? `the rollout waits for ${id} for ever` })
  for (const id of last.voters) start(id, last)
  pass(10_000)
  if (dead !== undefined) world.crash(dead)
  pass(2 * leaseMillis)
  for (const next of releases) {
    const { added, removed, replaced } = stepsOf(random, last, next, dead)
    for (const id of added) start(id, next)
    for (const id of replaced) {
      stop(id)
      if (!hasVolumes) seatOf(id)?.disk.clear()
      start(id, next)
      if (!becomesReady(id)) return stalled(id)
      pass(random.pick([0, random.between(0, 30_000)]))
    }
    removed.forEach(stop)
    pass(2 * longLeaseMillis)
    const unready = [...added, ...replaced].find((id) => !becomesReady(id))
    if (unready !== undefined) return stalled(unready)
    last = next
  }
  return result()
}
