/** Checks that, once the faults have ended, one node leads and every node names it. */
import { calm } from "../faults.ts"
import type { World } from "../World.ts"
import type { Contender } from "./Contender.ts"

/** A node that says whom it takes for the leader. */
export interface Naming<M> extends Contender<M> {
  leader(nowMillis: number): string | undefined
}

const sampleMillis = 500

/**
 * Starts watching; the returned function says what was wrong, if anything. Between two faults, the nodes may disagree
 * for `graceMillis` in total. A sum also catches a node that keeps changing its mind.
 */
export const watchAgreement = <M, N extends Naming<M>>(
  world: World<M, N>,
  graceMillis: number
): (() => string | undefined) => {
  let wrongMillis = 0
  let failure: string | undefined
  let before = ""
  const sample = (): void => {
    const lives = world.seats.map(({ life }) => life).join()
    const isCalm = lives === before && isFaultless(world)
    before = lives
    const wrong = isCalm ? disagreement(world) : undefined
    if (!isCalm) wrongMillis = 0
    if (wrong !== undefined) wrongMillis += sampleMillis
    if (wrongMillis > graceMillis) failure = `${wrong} at ${world.now.toFixed(0)} ms, long after the last fault`
    else world.at(world.now + sampleMillis, sample)
  }
  world.at(0, sample)
  return () => failure
}

/** Every member runs, no clone does, and the network and the disks are healthy. */
const isFaultless = <M, N extends Naming<M>>({ members, network, now, seats }: World<M, N>): boolean =>
  network.link === calm &&
  seats.every(({ id, node, nodeId, pausedUntil, syncing }) =>
    id === nodeId
      ? node !== undefined && pausedUntil <= now && !syncing && members.every((to) => !network.isCut(id, to))
      : node === undefined
  )

const disagreement = <M, N extends Naming<M>>(world: World<M, N>): string | undefined => {
  const views: Array<{ readonly id: string; readonly names: string | undefined }> = []
  for (const id of world.members) world.tell(id, (node, nowMillis) => views.push({ id, names: node.leader(nowMillis) }))
  const leading = views.flatMap(({ id, names }) => (names === id ? [id] : [])).join(" and ")
  const wrong = views.find(({ names }) => names !== leading)
  return wrong && `${wrong.id} names ${wrong.names ?? "no node"} as the leader while ${leading || "no node"} leads`
}
