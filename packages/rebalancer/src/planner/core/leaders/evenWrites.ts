/** Evens out the writes of the nodes, while each keeps its number of leaders. */
import { addedMoves, seat, type Seating } from "./seating.ts"

/** Two groups that change places, or one that moves to a node with one leader less; `taken` is -1 then. */
interface Exchange {
  readonly from: number
  readonly to: number
  readonly given: number
  readonly taken: number
  /** By how much the sum of the nodes' squared writes falls. */
  readonly gain: number
  /** How many more leaders have to move. */
  readonly added: number
}

/** Groups of a node that are tried: all of them in most clusters. */
const groupsTried = 100

/** Chooses among plans with as many moves as this one: which leaders move is free. */
export const evenWritesFreely = (seating: Seating): void => {
  const least = 1e-6 * sumOf(seating.writes) ** 2
  const nodes = [...seating.leaders.keys()]
  for (;;) {
    const best = bestExchange(seating, nodes, ({ added, gain }) => (added <= 0 && gain > least ? gain : 0))
    if (best === undefined) return
    applyExchange(seating, best)
  }
}

/** Moves more leaders until no node has more than `goal` writes, or nothing helps. */
export const evenWrites = (seating: Seating, goal: number): void => {
  const least = 1e-6 * sumOf(seating.writes) ** 2
  for (;;) {
    const hottest = seating.writes.indexOf(Math.max(...seating.writes))
    if (seating.writes[hottest]! <= goal) break
    const best = bestExchange(seating, [hottest], ({ added, gain }) => (gain > least ? gain / Math.max(0.5, added) : 0))
    if (best === undefined) break
    applyExchange(seating, best)
  }
  takeBack(seating, Math.max(goal, ...seating.writes))
}

/** Leaves out moves that turned out not to be needed: all nodes stay at or below `limit`. */
const takeBack = (seating: Seating, limit: number): void => {
  const { rate, writes } = seating
  for (;;) {
    const best = bestExchange(seating, [...seating.leaders.keys()], ({ added, from, given, taken, to }) => {
      const shift = rate[given]! - (rate[taken] ?? 0)
      return writes[from]! - shift <= limit && writes[to]! + shift <= limit ? -added : 0
    })
    if (best === undefined) return
    applyExchange(seating, best)
  }
}

/** The exchange with the highest worth above 0, of all that give a group of a node in `from`. */
const bestExchange = (
  seating: Seating,
  from: ReadonlyArray<number>,
  worthOf: (exchange: Exchange) => number
): Exchange | undefined => {
  const { leaders, rate, writes } = seating
  const groups = groupsByPlace(seating)
  let best: Exchange | undefined
  let most = 0
  const consider = (giver: number, taker: number, given: number, taken: number): void => {
    const shift = rate[given]! - (rate[taken] ?? 0)
    const exchange = {
      from: giver,
      to: taker,
      given,
      taken,
      gain: 2 * shift * (writes[giver]! - writes[taker]! - shift),
      added: addedMoves(seating, given, taker) + (taken < 0 ? 0 : addedMoves(seating, taken, giver))
    }
    const worth = worthOf(exchange)
    if (worth <= most) return
    best = exchange
    most = worth
  }
  for (const giver of from) {
    for (const given of groups[giver]!) {
      for (const taker of seating.places[given]!) {
        if (taker === giver) continue
        if (leaders[giver] === leaders[taker]! + 1) consider(giver, taker, given, -1)
        for (const taken of groups[taker]!) {
          if (seating.places[taken]!.includes(giver)) consider(giver, taker, given, taken)
        }
      }
    }
  }
  return best
}

/** The groups that each node leads in the plan; of very many, as many as are tried, evenly over all rates. */
const groupsByPlace = ({ leaders, place, places, rate }: Seating): ReadonlyArray<ReadonlyArray<number>> => {
  const groups = Array.from(leaders, (): Array<number> => [])
  for (const [group, node] of place.entries()) if (places[group]!.length > 0) groups[node]!.push(group)
  return groups.map((own) => {
    if (own.length <= groupsTried) return own
    const sorted = own.toSorted((a, b) => rate[b]! - rate[a]! || a - b)
    return Array.from({ length: groupsTried }, (_, index) => sorted[Math.floor((index * own.length) / groupsTried)]!)
  })
}

const applyExchange = (seating: Seating, { from, given, taken, to }: Exchange): void => {
  seat(seating, given, to)
  if (taken >= 0) seat(seating, taken, from)
}

const sumOf = (values: Float64Array): number => values.reduce((sum, value) => sum + value, 0)
