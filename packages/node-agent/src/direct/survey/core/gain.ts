/**
 * Estimates from one poll what a better leader would save.
 *
 * A link that the engine has not measured is known only within bounds. If this machine is `a` from one node and `b`
 * from another, the round trip between them lies between `|a - b|` and `a + b`. That is enough to prove that a far
 * leader is far, or that all nodes are near. The bounds assume that no detour through this machine is faster than the
 * direct route.
 */
import { neededGain } from "@coterie/locality/internal/core/neededGain"
import { kthSmallest, remoteAcks } from "@coterie/locality/internal/core/quorumCost"

/** Bounds of a time in ms; `most` is Infinity where nothing is known. */
export interface Bounds {
  readonly least: number
  readonly most: number
}

/** Round trips in ms, by replica. */
export interface Distances {
  readonly fromHere: ReadonlyMap<string, Bounds>
  /** Those that the engine measured itself. */
  readonly between: ReadonlyMap<string, ReadonlyMap<string, number>>
}

/** A voter; one that is down acknowledges nothing. */
export interface Voter {
  readonly id: string
  readonly isDown: boolean
}

/** Whether a group would gain from another leader. */
export type Gain =
  | { readonly verdict: "betterLeader"; readonly leader: string; readonly savesMs: number }
  | { readonly verdict: "wellPlaced" | "unknown" }

/**
 * The network takes at most as long as the fastest probe. The more the probes differ, the more of that time may be a
 * busy machine's.
 */
export const boundsOf = (probes: ReadonlyArray<number>): Bounds | undefined => {
  if (probes.length === 0) return undefined
  const most = Math.min(...probes)
  return { least: probes.length < 2 ? 0 : Math.max(0, most - (Math.max(...probes) - most)), most }
}

const linkBetween = ({ between, fromHere }: Distances, one: string, other: string): Bounds => {
  const measured = [between.get(one)?.get(other), between.get(other)?.get(one)].filter((ms) => ms !== undefined)
  if (measured.length > 0) return { least: Math.min(...measured), most: Math.max(...measured) }
  const a = fromHere.get(one)
  const b = fromHere.get(other)
  return a === undefined || b === undefined
    ? { least: 0, most: Infinity }
    : { least: Math.max(0, a.least - b.most, b.least - a.most), most: a.most + b.most }
}

/** How long a quorum takes to answer this voter, if it leads. */
export const writeTime = (leader: string, voters: ReadonlyArray<Voter>, distances: Distances): Bounds => {
  const links = voters
    .filter(({ id, isDown }) => id !== leader && !isDown)
    .map(({ id }) => linkBetween(distances, leader, id))
  const quorum = (bound: keyof Bounds) =>
    kthSmallest(
      links.map((link) => link[bound]),
      remoteAcks(voters.length)
    )
  return { least: quorum("least"), most: quorum("most") }
}

/** Names a better leader only if it wins even in the worst case; `savesMs` is that case. */
export const findGain = (leader: string, voters: ReadonlyArray<Voter>, distances: Distances): Gain => {
  const now = writeTime(leader, voters, distances)
  if (now.least === Infinity) return { verdict: "unknown" }
  const others = voters
    .filter(({ id, isDown }) => id !== leader && !isDown)
    .map(({ id }) => ({ id, time: writeTime(id, voters, distances) }))
  const needed = neededGain(now.least)
  const [best] = others.toSorted((a, b) => a.time.most - b.time.most)
  if (best !== undefined && now.least - best.time.most >= needed)
    return { verdict: "betterLeader", leader: best.id, savesMs: now.least - best.time.most }
  return { verdict: others.every(({ time }) => now.most - time.least < needed) ? "wellPlaced" : "unknown" }
}
