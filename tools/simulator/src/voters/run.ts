/** Runs the leased election and its note while an operator keeps replacing voters, and faults strike in the middle of the changes. */
import { quorumSize } from "@coterie/election/core/quorumSize"

import { type ElectionMeasure, measureElection } from "../election/measure.ts"
import { timing } from "../election/run.ts"
import { bothWays, calm, cutBetween, restart, slowLinks, startAll } from "../faults.ts"
import { World } from "../World.ts"
import { type ListingMessage, ListingNode } from "./ListingNode.ts"
import { type Rule, Stage } from "./Stage.ts"

/** The name of this scenario in `npm run sim -- election`. */
export const changingVoters = "changing voters"

/** One run. */
export interface VotersRun {
  /** The configured voters; three more nodes wait to be added. */
  readonly nodes: number
  readonly seed: number
  readonly without?: Rule | undefined
  /** Only the operator acts. */
  readonly isCalm?: boolean
}

type Cluster = World<ListingMessage, ListingNode>

const durationMillis = 180_000
const firstChangeMillis = 5000

/** `broken` also tells of a lost override. */
export const runVoters = ({
  isCalm = false,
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
  every(world, 10_000, () => operate(world, stage))
  if (!isCalm) injectFaults(world, stage)
  while (world.now < durationMillis && result().broken === undefined) world.run(world.now + 10_000)
  return { ...result(), lists: stage.newest.version }
}

const every = (world: Cluster, millisMax: number, action: () => void): void => {
  const next = (): void => {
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
  const diskOf = (id: string) => world.seats.find((seat) => seat.id === id)?.disk
  const lost = (id: string) => diskOf(id)?.get("folder") ?? 0
  const intact = newest.voters.filter(
    ({ id, folder = newest.version === 0 ? `${id}0` : undefined }) =>
      id !== node && ((without === "voteOfFolder" && folder !== undefined) || folder === `${id}${lost(id)}`)
  )
  if (intact.length < quorumSize(newest.voters.length)) return
  restart(world, node, world.random.between(10, 3000))
  diskOf(node)?.set("folder", lost(node) + 1)
}
