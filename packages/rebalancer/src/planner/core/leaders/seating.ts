/**
 * The seating is the working copy in which the planner tries out placements of leaders. It identifies groups and nodes
 * by index.
 */
import { mustBeEmptied } from "../model/snapshot.ts"
import type { LeaderGroup, LeaderReading, LeaderSettings } from "./groups.ts"

/** Who leads what, now and in the plan; `place`, `leaders` and `writes` change. */
export interface Seating {
  /** By group: the node that leads it now, -1 where none is known to. */
  readonly home: Int32Array
  /** By group: the node that should lead it. */
  readonly place: Int32Array
  /** By group: the nodes that may lead it, ascending; none where it is left alone, or has to go and cannot. */
  readonly places: ReadonlyArray<ReadonlyArray<number>>
  /** By group: writes per second. */
  readonly rate: Float64Array
  /** By node: groups that it leads in the plan, and their writes. */
  readonly leaders: Int32Array
  readonly writes: Float64Array
}

/**
 * A leader that is out of its range by a little stays, or measurements that tremble would send it to and fro: by this
 * part of what a write may cost, and by 1 ms at least.
 */
const tolerance = 0.1

/** Seats every group where it is. `rates` are the writes by group; groups in `resting` move only when they have to. */
export const makeSeating = (
  { groups, nodes }: LeaderReading,
  rates: ArrayLike<number>,
  resting: ReadonlySet<string>,
  settings: LeaderSettings
): Seating => {
  const indexes = new Map(nodes.map(({ id }, index) => [id, index]))
  const isOpen = (node: string): boolean => nodes[indexes.get(node) ?? -1]?.condition === "active"
  const home = Int32Array.from(groups, ({ leader = "" }) => {
    const index = indexes.get(leader) ?? -1
    // Whoever a dead node led elects a new leader itself.
    return nodes[index]?.condition === "dead" || nodes[index]?.condition === "removed" ? -1 : index
  })
  const placesAt = (group: LeaderGroup, node: LeaderReading["nodes"][number] | undefined) => {
    // A node that joins, or that is suspected, keeps what it has.
    if (node === undefined || (node.condition !== "active" && !mustBeEmptied(node.condition))) return []
    const mayStay = node.condition === "active" && isNearEnough(group, isOpen, settings)
    const others = mayStay && resting.has(group.id) ? [] : placesOf(group, isOpen, settings)
    return [...new Set(mayStay ? [node.id, ...others] : others)]
  }
  const places = groups.map((group, index) =>
    placesAt(group, nodes[home[index]!])
      .map((id) => indexes.get(id)!)
      .toSorted((a, b) => a - b)
  )
  const seating: Seating = {
    home,
    place: home.slice(),
    places,
    rate: Float64Array.from(rates),
    leaders: new Int32Array(nodes.length),
    writes: new Float64Array(nodes.length)
  }
  for (const [group, node] of home.entries()) {
    if (node < 0) continue
    seating.leaders[node]! += 1
    seating.writes[node]! += seating.rate[group]!
  }
  return seating
}

/** Gives the group to the node. */
export const seat = ({ leaders, place, rate, writes }: Seating, group: number, node: number): void => {
  const from = place[group]!
  leaders[from]! -= 1
  writes[from]! -= rate[group]!
  leaders[node]! += 1
  writes[node]! += rate[group]!
  place[group] = node
}

/** The node with the fewest leaders; -1 when there are none to choose from. */
export const emptiestOf = ({ leaders }: Seating, nodes: ReadonlyArray<number>): number =>
  nodes.reduce((least, node) => (least < 0 || leaders[node]! < leaders[least]! ? node : least), -1)

/** How many more leaders have to move when the group goes from its place to `node`: -1, 0 or 1. */
export const addedMoves = ({ home, place }: Seating, group: number, node: number): number =>
  Number(node !== home[group]) - Number(place[group] !== home[group])

/** Voters that are up, known, and near enough to the best of them. */
const placesOf = (
  group: LeaderGroup,
  isOpen: (node: string) => boolean,
  { maxDetour }: LeaderSettings
): ReadonlyArray<string> => {
  const best = leastCost(group, isOpen)
  if (best === Infinity) return []
  return group.voters.filter((node) => isOpen(node) && costAt(group, node) <= best + maxDetour)
}

/** Whether the leader may stay where it is. Where nobody knows what a write costs there, it does. */
const isNearEnough = (
  group: LeaderGroup,
  isOpen: (node: string) => boolean,
  { maxDetour }: LeaderSettings
): boolean => {
  const cost = costAt(group, group.leader ?? "")
  const limit = leastCost(group, isOpen) + maxDetour
  return cost === Infinity || cost <= limit + Math.max(1, tolerance * limit)
}

const leastCost = (group: LeaderGroup, isOpen: (node: string) => boolean): number =>
  Math.min(...group.voters.filter(isOpen).map((node) => costAt(group, node)))

const costAt = ({ writeMillis }: LeaderGroup, node: string): number => {
  const cost = writeMillis[node]
  return cost !== undefined && cost >= 0 ? cost : Infinity
}
