/**
 * Evens out how many groups each node leads: exactly, and with the fewest leaders moved.
 *
 * This is a minimum-cost flow with convex costs. A node with n leaders costs n squared, which is least when they are
 * even; a leader that moves costs next to nothing. The flow is best when no cycle of changes has a cost below 0 (Ahuja,
 * Magnanti, Orlin: Network Flows, 1993, theorem 9.1), so such cycles are carried out until there is none.
 */
import { addedMoves, emptiestOf, seat, type Seating } from "./seating.ts"

/** A change of places: the group that goes from one node to another, and what it costs. */
interface Change {
  readonly group: number
  readonly cost: number
}

/** The cheapest change for each pair of nodes, `from * nodes + to`. */
type Changes = ReadonlyArray<Change | undefined>

/**
 * Nodes this far apart are brought nearer without a choice between groups: of so many it matters little which ones
 * move.
 */
const farApart = 64

/** Changes the places in the seating. */
export const evenLeaders = (seating: Seating): void => {
  for (const [group, nodes] of seating.places.entries()) {
    const emptiest = emptiestOf(seating, nodes)
    if (seating.leaders[seating.place[group]!]! > (seating.leaders[emptiest] ?? Infinity) + farApart)
      seat(seating, group, emptiest)
  }
  for (;;) {
    const changes = cheapestChanges(seating)
    if (levelOut(seating, changes)) continue
    const cycle = findCycle(seating, changes)
    if (cycle.length === 0) return
    for (const [from, to] of cycle) {
      seat(seating, changes[from * seating.leaders.length + to]!.group, to)
    }
  }
}

/**
 * Lets every node give one group to a node with fewer: most of the way, without a search for cycles. Returns whether
 * one did.
 */
const levelOut = (seating: Seating, changes: Changes): boolean => {
  const { leaders } = seating
  let hasChanged = false
  const nodes = [...leaders.keys()]
  for (const from of nodes) {
    const emptiest = emptiestOf(
      seating,
      nodes.filter((to) => changes[from * nodes.length + to] !== undefined)
    )
    if (emptiest < 0 || leaders[from]! < leaders[emptiest]! + 2) continue
    seat(seating, changes[from * leaders.length + emptiest]!.group, emptiest)
    hasChanged = true
  }
  return hasChanged
}

/** Of groups that cost the same, the one that evens the writes of the two nodes most. */
const cheapestChanges = (seating: Seating): Changes => {
  const { leaders, place, places, rate, writes } = seating
  const changes: Array<Change | undefined> = Array.from({ length: leaders.length ** 2 })
  const gaps = new Float64Array(changes.length)
  for (const [group, nodes] of places.entries()) {
    const from = place[group]!
    for (const to of nodes) {
      if (to === from) continue
      const pair = from * leaders.length + to
      const cost = addedMoves(seating, group, to)
      const gap = Math.abs(writes[from]! - writes[to]! - 2 * rate[group]!)
      const best = changes[pair]
      if (best !== undefined && (cost > best.cost || (cost === best.cost && gap >= gaps[pair]!))) continue
      changes[pair] = { group, cost }
      gaps[pair] = gap
    }
  }
  return changes
}

/**
 * Pairs of nodes whose changes together cost less than 0, by the algorithm of Bellman and Ford; none when there are
 * none. One more place, with the number after the last node, stands for "one leader less here, one more there": without
 * it, every node keeps its number of leaders.
 */
const findCycle = ({ leaders }: Seating, changes: Changes): ReadonlyArray<readonly [number, number]> => {
  const count = leaders.length
  // More than the moves of any cycle, so that even numbers always come first.
  const weight = 2 * (count + 2)
  const costOf = (from: number, to: number): number => {
    if (from === count) return weight * (1 - 2 * leaders[to]!)
    if (to === count) return weight * (1 + 2 * leaders[from]!)
    return changes[from * count + to]?.cost ?? Infinity
  }
  const distance = new Float64Array(count + 1)
  const before = new Int32Array(count + 1).fill(-1)
  let last = -1
  for (let round = 0; round <= count; round++) {
    last = -1
    for (let from = 0; from <= count; from++) {
      for (let to = 0; to <= count; to++) {
        if (from === to || distance[from]! + costOf(from, to) >= distance[to]!) continue
        distance[to] = distance[from]! + costOf(from, to)
        before[to] = from
        last = to
      }
    }
    if (last < 0) return []
  }
  // What still changes after so many rounds hangs on a cycle: go back far enough to be in it.
  for (let step = 0; step <= count; step++) last = before[last]!
  const cycle: Array<readonly [number, number]> = []
  let node = last
  do {
    if (node < count && before[node]! < count) cycle.push([before[node]!, node])
    node = before[node]!
  } while (node !== last)
  return cycle
}
