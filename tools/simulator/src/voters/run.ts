/**
 * Runs the leased election and its note while an operator keeps replacing voters, and faults strike in the middle of
 * the changes.
 */
import { quorumSize } from "@coterie/election/-/src/core/quorumSize.ts"

import { type ElectionMeasure, measureElection } from "../election/measure.ts"
import { timing } from "../election/run.ts"
import { allBut, bothWays, calm, cutBetween, restart, slowLinks, startAll } from "../faults.ts"
import { realTimeOf, World } from "../World.ts"
import { type ListingMessage, ListingNode } from "./ListingNode.ts"
import { type Rule, Stage } from "./Stage.ts"

/** The name of this scenario in `npm run sim -- election`. */
export const changingVoters = "changing voters"

/** The name of the scenario with `missesFirstList`. */
export const missedFirstList = "voter misses the first list"

/** One run. */
export interface VotersRun {
  /** The configured voters; three more nodes wait to be added. */
  readonly nodes: number
  readonly seed: number
  readonly without?: Rule | undefined
  /** Only the operator acts. */
  readonly isCalm?: boolean
  /** A short run, in which a voter is down while the first list is stored. */
  readonly missesFirstList?: boolean
}

type Cluster = World<ListingMessage, ListingNode>

const durationMillis = 180_000
const firstChangeMillis = 5000

/** Time for all faults to end, and then for an election. */
const recoveryMillis = 60_000

/** `broken` also tells of a lost override, and of a majority that elects no leader. */
export const runVoters = ({
  isCalm = false,
  missesFirstList = false,
  nodes,
  seed,
  without
}: VotersRun): ElectionMeasure & { readonly lists: number } => {
  const members = Array.from({ length: nodes + 3 }, (_, index) => String.fromCodePoint(97 + index))
  const stage = new Stage(members.slice(0, nodes), without)
  const world: Cluster = new World({
    seed,
    members,
    link: calm,
    clockSkew: timing.guardMillis / timing.leaseMillis / 2,
    start: (context, now) => new ListingNode(context, now, stage)
  })
  const result = measureElection(world, { faultAtMillis: firstChangeMillis }, [() => stage.broken])
  startAll(world, 1000)
  stage.leaving = members.slice(nodes).map((id) => ({ id }))
  const endMillis = missesFirstList ? missFirstList(world, stage) : durationMillis
  if (!missesFirstList) every(world, 10_000, () => operate(world, stage))
  if (!missesFirstList && !isCalm) injectFaults(world, stage)
  while (world.now < endMillis && result().broken === undefined) world.run(world.now + 10_000)
  const { gapMillis } = result()
  const leaderless = result().broken ?? checkLiveness(world, stage)
  return { ...result(), gapMillis, broken: result().broken ?? leaderless, lists: stage.newest.version }
}

/**
 * A voter stops, and the others store their first list. It may return, vote, and lose its folder. Returns when the run
 * ends.
 */
const missFirstList = (world: Cluster, stage: Stage): number => {
  const { members, random } = world
  const voters = stage.configured.voters.map(({ id }) => id)
  const absent = random.pick(voters)
  const [first = "", ...others] = voters.filter((id) => id !== absent)
  stage.isFrozen = true
  stage.keepsOldFile = true
  stage.leaving = members.slice(voters.length + random.pick([0, 1])).map((id) => ({ id }))
  world.at(8000, () => world.crash(absent))
  world.at(12_000, () => (stage.isFrozen = false))
  world.at(25_000, () => (stage.isFrozen = true))
  world.at(29_000, () => world.start(absent))
  if (random.chance(0.5)) return 30_000
  // What the absent voter stores together with the others is unknown to the first.
  world.at(29_000, () => cutBetween(world, bothWays([first], members), 20_000))
  world.at(49_000, () => {
    cutBetween(world, bothWays(others.slice(0, quorumSize(voters.length) - 1), members), 20_000)
    wipe(world, absent)
  })
  return 70_000
}

/**
 * Ends all faults, and keeps only a bare majority of the listed voters connected, all with intact folders. They must
 * elect a leader.
 */
const checkLiveness = (world: Cluster, stage: Stage): string | undefined => {
  const { members, random, seats } = world
  stage.isFrozen = true
  stage.onChange = () => {}
  const { newest } = stage
  const versionOf = (id: string) => diskOf(world, id)?.get(`${foldersLost(world, id)} list`) ?? 0
  // One of them must know the list.
  const survivors = newest.voters
    .filter(({ folder, id }) => {
      const own = `${id}${foldersLost(world, id)}`
      return folder === undefined ? stage.founders.has(own) : folder === own
    })
    .map(({ id }) => ({ id, rank: random.next() }))
    .toSorted((one, other) => one.rank - other.rank)
    .slice(0, quorumSize(newest.voters.length))
    .map(({ id }) => id)
  const isMajority = survivors.length === quorumSize(newest.voters.length)
  if (!isMajority || !survivors.some((id) => versionOf(id) === newest.version)) return undefined
  cutBetween(world, bothWays(allBut(world, ...survivors), members), 2 * recoveryMillis)
  const endMillis = world.now + recoveryMillis
  world.run(world.now + timing.leaseMillis)
  while (world.now < endMillis) {
    world.run(world.now + 250)
    if (seats.some((seat) => realTimeOf(seat, seat.node?.leadsUntil() ?? -Infinity) > world.now)) return undefined
  }
  // A list that was stored before may have come into use, in which they are no majority.
  return stage.newest === newest
    ? `${survivors.toSorted().join(", ")} are a majority with intact folders, and elect no leader`
    : undefined
}

const every = (world: Cluster, millisMax: number, action: () => void): void => {
  const next = (): void => {
    if (world.now > durationMillis) return
    action()
    world.at(world.now + world.random.between(500, millisMax), next)
  }
  world.at(firstChangeMillis, next)
}

/** Wishes for other voters, at least two. */
const operate = ({ members, random }: Cluster, stage: Stage): void => {
  const staying = [random.pick(members), random.pick(members), ...members.filter(() => random.chance(0.4))]
  if (new Set(staying).size < 2) return
  stage.leaving = members
    .filter((id) => !staying.includes(id))
    .map((id) => ({ id, successor: random.chance(0.3) ? random.pick(staying) : undefined }))
}

const injectFaults = (world: Cluster, stage: Stage): void => {
  const { members, random } = world
  stage.gossip = random.pick([0.15, 0.5, 1])
  const split = (node: string) => {
    const side = members.filter((id) => id === node || random.chance(0.4))
    const others = members.filter((id) => !side.includes(id))
    cutBetween(world, bothWays(side, others), random.between(1000, 15_000))
    return side
  }
  const faults: ReadonlyArray<(node: string) => void> = [
    split,
    // The next leader wants another list than the one that may be half written.
    (node) => {
      cutBetween(world, bothWays([node], members), random.between(5000, 15_000))
      operate(world, stage)
    },
    (node) => {
      for (const id of split(node)) restart(world, id, random.between(10, 3000))
    },
    (node) => cutBetween(world, bothWays([node], [random.pick(members)]), random.between(1000, 30_000)),
    (node) => restart(world, node, random.between(10, 3000)),
    // It returns with a list that is several versions old.
    (node) => restart(world, node, random.between(10_000, 40_000)),
    (node) => world.pause(node, random.between(100, 8000)),
    (node) => loseFolder(world, stage, node),
    () => {
      for (const id of members) world.tell(id, (node, now) => node.stepDown(now, undefined))
    },
    () => slowLinks(world, { loss: 0.15, duplication: 0.2, straggling: 0.2 }, random.between(500, 8000))
  ]
  every(world, 15_000, () => random.pick(faults)(random.pick(members)))
  stage.onChange = (node) => {
    if (random.chance(0.06)) world.at(world.now + random.between(0, 10), () => random.pick(faults)(node))
  }
}

/** Spares the last majority: without one, nothing more would happen in the run. */
const loseFolder = (world: Cluster, { newest, without }: Stage, node: string): void => {
  const intact = newest.voters.filter(
    ({ id, folder = newest.version === 0 ? `${id}0` : undefined }) =>
      id !== node &&
      ((without === "voteOfFolder" && folder !== undefined) || folder === `${id}${foldersLost(world, id)}`)
  )
  if (intact.length >= quorumSize(newest.voters.length)) wipe(world, node)
}

const wipe = (world: Cluster, node: string): void => {
  restart(world, node, world.random.between(10, 3000))
  diskOf(world, node)?.set("folder", foldersLost(world, node) + 1)
}

const diskOf = ({ seats }: Cluster, id: string) => seats.find((seat) => seat.id === id)?.disk

const foldersLost = (world: Cluster, id: string): number => diskOf(world, id)?.get("folder") ?? 0
