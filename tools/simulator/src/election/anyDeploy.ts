/** Rolling deploys to any list of voters and any lease, among lost state files, cuts, pauses and clocks that differ. */
import type { LeaseMessage } from "@coterie/election/-/src/strategies/leasedQuorum/core/leaseMessages.ts"
import { mayElectApart } from "@coterie/election/-/src/strategies/leasedQuorum/core/votedUnder.ts"

import { bothWays, calm, cutBetween } from "../faults.ts"
import { World } from "../World.ts"
import { LeasedContender, type StateFile } from "./leasedContender.ts"
import { type ElectionMeasure, measureElection } from "./measure.ts"
import { timing } from "./run.ts"

/** The name of the scenario. */
export const anyDeploy = "any deploy, lost files"

interface Settings {
  readonly voters: ReadonlyArray<string>
  readonly leaseMillis: number
}

const members = ["a", "b", "c", "d", "e"]
const leasesMillis = [timing.leaseMillis, timing.leaseMillis, 20_000]

/** Which of the voters' rules a run switches off, to show that the checker notices. */
export const brokenRules = ["refusal", "longerLease", "changedList"] as const
type BrokenRule = (typeof brokenRules)[number]

/** Runs one seed. The operator never empties all files of a list, and the lists of a deploy share a voter with a file. */
export const runAnyDeploy = (seed: number, without?: BrokenRule): ElectionMeasure => {
  const files: Array<StateFile> = []
  const deployed = new Map<string, Settings>()
  const world: World<LeaseMessage, LeasedContender> = new World({
    seed,
    members,
    link: calm,
    clockSkew: timing.drift,
    start: (context, now) => {
      const { leaseMillis, voters } = deployed.get(context.id) ?? first
      // Heartbeats over HTTP reach only the nodes that list their sender.
      const send = (to: string, message: LeaseMessage) => {
        if (seed % 2 === 1 || deployed.get(to)?.voters.includes(context.id) === true) context.send(to, message)
      }
      const settings = { ...timing, leaseMillis, guardMillis: leaseMillis / 20 }
      const options = { timing: settings, voters, files, stopMillisMax: 50, nameless: false }
      return new LeasedContender({ ...context, send }, now, options)
    }
  })
  const { random } = world
  const pass = (millis: number) => world.run(world.now + millis)
  const diskOf = (id: string) => world.seats[members.indexOf(id)]?.disk
  const fileOf = (id: string) => files[diskOf(id)?.get("file") ?? -1]
  const draw = (): Settings => {
    const voters = members.filter(() => random.chance(0.65))
    return { voters: voters.length > 0 ? voters : ["a"], leaseMillis: random.pick(leasesMillis) }
  }
  const first = draw()

  /** Returns false if the node refuses to start. It then runs on with its earlier settings, as after a rollback. */
  const replace = (id: string, next: Settings): boolean => {
    const voted = fileOf(id)?.voted
    const isVoter = next.voters.includes(id)
    if (without !== "refusal" && isVoter && voted !== undefined && mayElectApart(voted, { ...next, listVersion: 0 }))
      return false
    world.crash(id)
    pass(random.between(200, 3000))
    const file = fileOf(id)
    if (without === "longerLease" && file !== undefined)
      diskOf(id)?.set("file", files.push({ ...file, voted: { ...file.voted, leaseMillis: 0 } }) - 1)
    if (without === "changedList" && isVoter && file?.voted !== undefined)
      diskOf(id)?.set("file", files.push({ ...file, voted: { ...file.voted, voters: next.voters } }) - 1)
    deployed.set(id, next)
    if (isVoter) world.start(id)
    return true
  }

  const strike = (lists: ReadonlyArray<ReadonlyArray<string>>): void => {
    const id = random.pick(members)
    const side = members.filter(() => random.chance(0.4))
    const rest = members.filter((other) => !side.includes(other))
    const shared = members.filter((other) => lists.every((list) => list.includes(other)))
    const settings = deployed.get(id)
    if (random.chance(0.4)) cutBetween(world, bothWays(side, rest), random.between(1000, 40_000))
    else if (random.chance(0.3)) world.pause(id, random.between(500, 12_000))
    else if (settings !== undefined && shared.some((other) => other !== id && fileOf(other) !== undefined)) {
      world.crash(id)
      pass(100)
      diskOf(id)?.clear()
      replace(id, settings)
    }
  }

  for (const id of members) world.jumpWallClock(id, 1e9 + random.between(-500, 500))
  const result = measureElection(world, { faultAtMillis: 0 }, [])
  for (const id of members) replace(id, first)
  pass(10_000)
  let last = first
  for (let round = 0; round < 3; round++) {
    const next = draw()
    if (!next.voters.some((id) => last.voters.includes(id) && fileOf(id) !== undefined)) continue
    const order = members.map((id) => ({ id, rank: random.next() })).toSorted((a, b) => a.rank - b.rank)
    let isDone = true
    for (const { id } of order) {
      while (random.chance(0.5)) strike([last.voters, next.voters])
      isDone = replace(id, next) && isDone
      pass(random.between(0, 8000))
    }
    // Cuts end, and the longest lease runs out.
    pass(90_000)
    if (!isDone) return result()
    if (world.seats.every(({ node }) => node?.leadsUntil() === undefined))
      return { ...result(), broken: result().broken ?? "no node leads after the deploy" }
    last = next
  }
  return result()
}
