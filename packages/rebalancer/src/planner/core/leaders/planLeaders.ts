/**
 * Says which node should lead each group, so that the leaders are even by number and by writes, with the fewest moves.
 * A leader goes only to a voter that is active and where a write costs at most `maxDetour` more than at the group's
 * best place.
 */
import { mustBeEmptied } from "../model/snapshot.ts"
import { evenLeaders } from "./evenLeaders.ts"
import { evenWrites, evenWritesFreely } from "./evenWrites.ts"
import type { LeaderHandOver, LeaderHandOverCause, LeaderPlan, LeaderReading, LeaderSettings } from "./groups.ts"
import { emptiestOf, makeSeating, seat, type Seating } from "./seating.ts"

/** What is known beyond one reading. */
export interface LeaderEvidence {
  /** Writes per second, by group. Default: those of the reading. */
  readonly rates?: ArrayLike<number>
  /** The part by which the writes of each node may be wrong. Default 0. */
  readonly doubt?: ArrayLike<number>
  /** Groups that moved a moment ago: they move again only when they have to. */
  readonly resting?: ReadonlySet<string>
  /** What was wanted before. It stands as long as it is as good as a new plan. */
  readonly wanted?: ReadonlyMap<string, string>
}

/**
 * Leaders move because of their writes once a node has this part more than its share, for each handover holds writes
 * up.
 */
const start = 0.2

/** They go on until no node has this part more, and only if the busiest node loses as much. */
const settle = 0.1

/** Plans from one reading. */
export const planLeaders = (
  reading: LeaderReading,
  settings: LeaderSettings,
  evidence: LeaderEvidence = {}
): LeaderPlan => {
  const { doubt, resting = new Set<string>(), wanted } = evidence
  const rates = evidence.rates ?? reading.groups.map(({ writes }) => writes)
  const seatAll = (): Seating => makeSeating(reading, rates, resting, settings)
  const seating = seatAll()
  leaveClosedPlaces(seating)
  evenLeaders(seating)
  evenWritesFreely(seating)
  if (isTooBusy(seating, doubt)) relieveBusiest(seating)
  const standing = wanted === undefined ? undefined : seatAsWanted(seatAll(), reading, wanted)
  return writePlan(reading, standing !== undefined && isAsGood(standing, seating) ? standing : seating)
}

/** Gives every leader that may not stay another place, the emptiest one. */
const leaveClosedPlaces = (seating: Seating): void => {
  for (const [group, open] of seating.places.entries()) {
    if (open.length > 0 && !open.includes(seating.home[group]!)) seat(seating, group, emptiestOf(seating, open))
  }
}

const relieveBusiest = (seating: Seating): void => {
  const before = seating.place.slice()
  const busiest = busiestShare(seating)
  evenWrites(seating, (1 + settle) * fairWrites(seating))
  if (busiestShare(seating) <= busiest - settle) return
  for (const [group, node] of before.entries()) if (node >= 0) seat(seating, group, node)
}

/** Writes of a node if all that may lead had the same. */
const fairWrites = ({ places, writes }: Seating): number => {
  const nodes = [...new Set(places.flat())]
  return nodes.reduce((sum, node) => sum + writes[node]!, 0) / Math.max(1, nodes.length)
}

const busiestShare = (seating: Seating): number => {
  const fair = fairWrites(seating)
  return fair > 0 ? Math.max(...seating.writes) / fair : 0
}

const isTooBusy = (seating: Seating, doubt: LeaderEvidence["doubt"]): boolean => {
  const limit = (1 + start) * fairWrites(seating)
  return limit > 0 && seating.writes.some((writes, node) => writes * (1 - (doubt?.[node] ?? 0)) > limit)
}

/** The seating as an earlier plan wants it; undefined when a leader may not be there any more. */
const seatAsWanted = (
  seating: Seating,
  { groups, nodes }: LeaderReading,
  wanted: ReadonlyMap<string, string>
): Seating | undefined => {
  const indexes = new Map(nodes.map(({ id }, index) => [id, index]))
  for (const [group, { id }] of groups.entries()) {
    const open = seating.places[group]!
    if (open.length === 0) continue
    const node = indexes.get(wanted.get(id) ?? "") ?? seating.home[group]!
    if (!open.includes(node)) return undefined
    seat(seating, group, node)
  }
  return seating
}

const isAsGood = (standing: Seating, fresh: Seating): boolean =>
  unevenness(standing) <= unevenness(fresh) &&
  busiestShare(standing) <= busiestShare(fresh) + settle / 2 &&
  movesIn(standing) <= movesIn(fresh)

const unevenness = ({ leaders }: Seating): number => leaders.reduce((sum, count) => sum + count ** 2, 0)

const movesIn = ({ home, place }: Seating): number => place.filter((node, group) => node !== home[group]).length

const writePlan = ({ groups, nodes }: LeaderReading, { home, leaders, place, places }: Seating): LeaderPlan => {
  const ledNow = new Int32Array(nodes.length)
  for (const node of home) if (node >= 0) ledNow[node]! += 1
  const causeOf = (group: number): LeaderHandOverCause => {
    const from = home[group]!
    if (mustBeEmptied(nodes[from]!.condition)) return "draining"
    if (!places[group]!.includes(from)) return "detour"
    return ledNow[from]! > leaders[from]! ? "leaders" : "writes"
  }
  const led = [...groups.entries()].filter(([group]) => home[group]! >= 0)
  return {
    wanted: new Map(led.map(([group, { id }]) => [id, nodes[place[group]!]!.id])),
    handOvers: led.flatMap(([group, { id }]): ReadonlyArray<LeaderHandOver> => {
      const from = home[group]!
      const to = place[group]!
      return from === to ? [] : [{ group: id, from: nodes[from]!.id, to: nodes[to]!.id, cause: causeOf(group) }]
    }),
    stranded: led.flatMap(([group, { id }]) =>
      places[group]!.length === 0 && mustBeEmptied(nodes[home[group]!]!.condition) ? [id] : []
    )
  }
}
