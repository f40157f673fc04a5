/** Derives the net moves from the initial and final positions of the copies, ignoring the steps in between. */
import type { Layout } from "../model/layout.ts"
import { admits, mayHaveStandIn } from "../model/rules.ts"

/**
 * Moves by index (M), one array per property, since there may be hundreds of thousands; what is behind `count` means
 * nothing. Those of one shard stand together, in the order in which they are made.
 */
export interface NetMoves {
  count: number
  readonly shard: Int32Array
  /** 1 where the lead is handed over, 0 where a copy moves. */
  readonly isHandOver: Uint8Array
  /** -1 when nobody owns the shard. */
  readonly from: Int32Array
  readonly to: Int32Array
  /** M x D: what each move takes off `from` and brings `to`. */
  readonly amount: Float64Array
}

/** The moves of all shards that changed their place, by shard. */
export const netMoves = (layout: Layout): NetMoves => {
  const { copies, home, start } = layout
  const moves = roomFor(countChanged(layout) * (copies === 1 ? 1 : 3), layout.dimensions)
  for (let row = 0; row < home.length; row++) {
    if (home[row] === start[row]) continue
    const shard = Math.floor(row / copies)
    if (copies === 1 || (movesAlone(layout, row) && (row % copies !== 0 || findStandIn(layout, shard) < 0)))
      addMove(layout, moves, {
        shard,
        isHandOver: false,
        from: start[row]!,
        to: home[row]!,
        leads: row % copies === 0
      })
    else addMovesOfShard(layout, moves, shard)
    row = shard * copies + copies - 1
  }
  return moves
}

/**
 * Whether this copy has a new node, and the shard's later rows are unchanged. That is the usual case, and it needs no
 * pairing.
 */
const movesAlone = ({ copies, home, start }: Layout, row: number): boolean => {
  for (let later = row + 1; later % copies !== 0; later++) if (home[later] !== start[later]) return false
  return home[row]! >= 0
}

/** A shard needs at most one move for each row that changed, and two handovers. */
const countChanged = ({ home, start }: Layout): number => {
  let count = 0
  for (let row = 0; row < home.length; row++) if (home[row] !== start[row]) count++
  return count
}

const roomFor = (most: number, dimensions: number): NetMoves => ({
  count: 0,
  shard: new Int32Array(most),
  isHandOver: new Uint8Array(most),
  from: new Int32Array(most),
  to: new Int32Array(most),
  amount: new Float64Array(most * dimensions)
})

/** These moves alone, in this order: what is read one after the other then stands side by side in memory. */
export const arrange = (moves: NetMoves, order: Uint32Array, dimensions: number): NetMoves => {
  const arranged = roomFor(order.length, dimensions)
  arranged.count = order.length
  for (let index = 0; index < order.length; index++) {
    const wanted = order[index]!
    arranged.shard[index] = moves.shard[wanted]!
    arranged.isHandOver[index] = moves.isHandOver[wanted]!
    arranged.from[index] = moves.from[wanted]!
    arranged.to[index] = moves.to[wanted]!
    for (let d = 0; d < dimensions; d++)
      arranged.amount[index * dimensions + d] = moves.amount[wanted * dimensions + d]!
  }
  return arranged
}

interface NetMove {
  readonly shard: number
  readonly isHandOver: boolean
  readonly from: number
  readonly to: number
  /** Whether the copy that moves leads: then `from` gives up, and `to` takes on, what leading costs. */
  readonly leads: boolean
}

const addMove = ({ dimensions, follow, lead }: Layout, moves: NetMoves, move: NetMove): void => {
  const index = moves.count++
  moves.shard[index] = move.shard
  moves.isHandOver[index] = move.isHandOver ? 1 : 0
  moves.from[index] = move.from
  moves.to[index] = move.to
  for (let d = 0; d < dimensions; d++) {
    const leading = lead[move.shard * dimensions + d]!
    const following = follow[move.shard * dimensions + d]!
    moves.amount[index * dimensions + d] = move.isHandOver ? leading - following : move.leads ? leading : following
  }
}

const addMovesOfShard = (layout: Layout, moves: NetMoves, shard: number): void => {
  const { copies, home, start } = layout
  const before = start.subarray(shard * copies, (shard + 1) * copies)
  const after = home.subarray(shard * copies, (shard + 1) * copies)
  const gone = [...before].filter((node) => node >= 0 && !after.includes(node))
  const come = [...after].filter((node) => node >= 0 && !before.includes(node))
  const [leader = -1] = before
  const [heir = -1] = after
  const standIn = before.includes(heir) ? -1 : findStandIn(layout, shard)
  let leading = before.includes(heir) ? heir : standIn >= 0 ? standIn : leader
  if (leading !== leader) addMove(layout, moves, { shard, isHandOver: true, from: leader, to: leading, leads: true })
  for (const { from, to } of pairUp(layout, gone, come, { from: leading, to: heir })) {
    const leads = from === leading && (from >= 0 || to === heir)
    addMove(layout, moves, { shard, isHandOver: false, from, to, leads })
    if (leads) leading = to
  }
  // Where leading costs nothing extra, a stand-in or another new copy leads as well as the heir.
  const isAsGood =
    (come.includes(leading) || standIn >= 0) && layout.lead === layout.follow && !layout.rules.pins.has(shard)
  if (leading !== heir && !isAsGood)
    addMove(layout, moves, { shard, isHandOver: true, from: leading, to: heir, leads: true })
}

/**
 * The follower that leads while a node that must be emptied gives its copy to the shard's next leader; -1 for none.
 * Without it, the drained node would lead until that copy has caught up.
 */
const findStandIn = (layout: Layout, shard: number): number => {
  const { closing, copies, home, start } = layout
  const leading = shard * copies
  if (closing[start[leading]!] !== 1 || !mayHaveStandIn(layout, shard)) return -1
  const able = start.subarray(leading, leading + copies).filter((to) => admits(layout, shard, to))
  return able.find((node) => home.subarray(leading, leading + copies).includes(node)) ?? able[0] ?? -1
}

type Pair = Pick<NetMove, "from" | "to">

/**
 * Chooses where each new copy comes from. A copy stays within its domain where it can, so that no single move costs the
 * shard a domain. Otherwise the new leader's copy comes from the old leader, so that the lead moves with its data.
 * Copies on nodes that must be emptied move first, and then those that change their domain.
 */
const pairUp = (
  { closing, rules }: Layout,
  gone: ReadonlyArray<number>,
  come: ReadonlyArray<number>,
  lead: Pair
): ReadonlyArray<Pair> => {
  const givers = gone.toSorted((a, b) => Number(b === lead.from) - Number(a === lead.from))
  const takers = come.toSorted((a, b) => Number(b === lead.to) - Number(a === lead.to))
  const first = lead.from < 0 && takers[0] === lead.to ? [{ from: -1, to: takers.shift()! }] : []
  const pairs: Array<Pair> = []
  for (const { domainOf } of rules.levels.toReversed()) {
    // If the lead changes its domain, the other copies choose first, so that the leader's two nodes are left over.
    const isLeadApart = domainOf[lead.from] !== domainOf[lead.to]
    for (const to of isLeadApart ? takers.toReversed() : takers.slice()) {
      const isNear = (from: number): boolean => domainOf[from] === domainOf[to]
      const giver = isLeadApart ? givers.findLastIndex(isNear) : givers.findIndex(isNear)
      if (giver < 0) continue
      pairs.unshift({ from: givers.splice(giver, 1)[0]!, to })
      takers.splice(takers.indexOf(to), 1)
    }
  }
  pairs.unshift(...takers.map((to, index) => ({ from: givers[index] ?? -1, to })))
  const isOptional = ({ from }: Pair): number => Number(closing[from] === 0)
  return [...first, ...pairs.toSorted((a, b) => isOptional(a) - isOptional(b))]
}
