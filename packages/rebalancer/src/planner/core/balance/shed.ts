/**
 * This phase does most of the balancing. Every node above the goal sheds a few large copies that fit its surplus, and
 * each copy goes where it does the least harm, largest first. A few rounds settle a million shards, and `relieve`
 * handles the rest.
 */
import { firstLoadOf, fullness, type Layout, loadsOf, place } from "../model/layout.ts"
import { largestFirst, makeRanking } from "../model/ranking.ts"
import { makeReadAhead, type ReadAhead } from "../model/readAhead.ts"
import { mayBalance } from "../model/rules.ts"
import { bestHome, findRoomy, type Search } from "../model/search.ts"
import { isWorthCopying } from "./copyCost.ts"
import { makeScatter } from "./ties.ts"

/** Most rounds; each starts from what the last one left. */
const roundsMax = 12

/** Homes tried for each copy in a large cluster. */
const shedSamples = 12

/** Placements after which roomy nodes are looked for again. */
const placementsPerScan = 2048

/** Copies without a home, by index: which, where from, and their largest ratio of any dimension. */
interface Released {
  readonly rows: Array<number>
  readonly from: Array<number>
  readonly sizes: Array<number>
  /** The tenants with a `nodesMax` that have released a copy. */
  readonly tenants: Set<number>
}

/** Sheds until no node is above the goal, or until a round no longer helps. */
export const shed = (search: Search): void => {
  const { goal, layout } = search
  let least = Infinity
  for (let round = 0; round < roundsMax && search.effort > 0; round++) {
    const hot = nodesAbove(layout, goal)
    const surplus = hot.reduce((sum, node) => sum + fullness(layout, node) - goal, 0)
    if (hot.length === 0 || surplus > least * 0.9) return
    least = surplus
    const released: Released = { rows: [], from: [], sizes: [], tenants: new Set() }
    const services = copiesByService(search, hot)
    const rank = makeRanking(services.reduce((most, { rows }) => Math.max(most, rows.length), 0))
    const readAhead = makeReadAhead(layout)
    for (const own of services) releaseSurplus(search, { ...own, order: rank(own.service) }, readAhead, released)
    resettle(search, released, readAhead)
  }
}

const nodesAbove = (layout: Layout, goal: number): ReadonlyArray<number> => {
  const found: Array<number> = []
  for (let node = 0; node < layout.nodes; node++) {
    if (layout.open[node] === 1 && fullness(layout, node) > goal) found.push(node)
  }
  return found
}

/**
 * Copies of one node that may move, with how much load each carries where the node has too much of it, for what moving
 * the copy costs.
 */
interface Service {
  readonly node: number
  readonly rows: Uint32Array
  readonly service: Float64Array
}

/**
 * Lists the nodes' copies in one pass over all: to visit a million copies node by node would miss the processor's
 * caches each time.
 */
const copiesByService = (search: Search, nodes: ReadonlyArray<number>): ReadonlyArray<Service> => {
  const { goal, layout } = search
  const { copies, cost, dimensions, held, home, load, perShare, rules } = layout
  const weights = new Float64Array(layout.nodes * dimensions)
  const firsts: Array<number> = []
  const next = new Int32Array(layout.nodes).fill(-1)
  let count = 0
  for (const node of nodes) {
    firsts.push(count)
    next[node] = count
    count += held[node]!
    for (let index = node * dimensions; index < (node + 1) * dimensions; index++) {
      weights[index] = Math.max(0, load[index]! * perShare[index]! - goal) * perShare[index]!
    }
  }
  const rows = new Uint32Array(count)
  const scatter = makeScatter(layout)
  const service = new Float64Array(count)
  for (let row = 0; row < home.length; row++) {
    const node = home[row]!
    const shard = Math.floor(row / copies)
    if (node < 0 || next[node]! < 0 || rules.resting[shard] === 1) continue
    const loads = loadsOf(layout, row)
    const from = firstLoadOf(layout, row)
    let sum = 0
    for (let d = 0; d < dimensions; d++) sum += weights[node * dimensions + d]! * loads[from + d]!
    const index = next[node]!++
    rows[index] = row
    service[index] = (cost === undefined ? sum : sum / cost[shard]!) * scatter(node)
  }
  search.effort -= home.length + count * dimensions
  return nodes.map((node, index) => ({
    node,
    rows: rows.subarray(firsts[index], next[node]),
    service: service.subarray(firsts[index], next[node])
  }))
}

/**
 * Takes copies off the node until it is at the goal; the ones that serve its surplus best go first, so that few have
 * to.
 */
const releaseSurplus = (
  search: Search,
  { node, order, rows }: Service & { readonly order: Uint32Array },
  readAhead: ReadAhead,
  released: Released
): void => {
  const { goal, layout } = search
  const { dimensions, load, perShare } = layout
  const first = node * dimensions
  const excess = Float64Array.from({ length: dimensions }, (_, d) => load[first + d]! * perShare[first + d]! - goal)
  // Any node with room can take a copy this small: no need to look for one that fits the surplus better.
  const crumb = (goal - 1) / 4
  for (let position = 0; position < order.length; position++) {
    readAhead(rows, order, position)
    const row = rows[order[position]!]!
    const loads = loadsOf(layout, row)
    const from = firstLoadOf(layout, row)
    let served = 0
    let wasted = 0
    let size = 0
    for (let d = 0; d < dimensions; d++) {
      const ratio = loads[from + d]! * perShare[first + d]!
      const useful = Math.min(ratio, Math.max(0, excess[d]!))
      served += useful
      if (excess[d]! > 0) wasted += ratio - useful
      if (ratio > size) size = ratio
    }
    // A copy that mostly carries another kind of load may fit nowhere, and would come back in every round.
    if (served === 0 || (size > crumb && (served <= wasted || served < size / 8))) continue
    // A shard that fills the largest node alone is no better off anywhere: its company leaves instead.
    if (sizeOnLargestNode(layout, row) > goal) continue
    if (!takesTurn(layout, row, released)) continue
    for (let d = 0; d < dimensions; d++) excess[d]! -= loads[from + d]! * perShare[first + d]!
    place(layout, row, -1)
    // Only its load leaves for now. The shard's other copies must still see it here, because it may have to stay.
    layout.home[row] = node
    released.rows.push(row)
    released.from.push(node)
    released.sizes.push(size)
    if (excess.every((amount) => amount <= 0)) return
  }
}

/**
 * A tenant that stays together releases one copy in a round: several could move to a new node together, but not one
 * after the other.
 */
const takesTurn = ({ copies, rules: { tenants } }: Layout, row: number, released: Released): boolean => {
  const tenant = tenants?.ofShard[Math.floor(row / copies)] ?? -1
  if (tenant < 0 || tenants!.nodesMax[tenant] === Infinity) return true
  return released.tenants.size < released.tenants.add(tenant).size
}

const sizeOnLargestNode = (layout: Layout, row: number): number => {
  const { dimensions, leastPerShare } = layout
  const loads = loadsOf(layout, row)
  const first = firstLoadOf(layout, row)
  let size = 0
  for (let d = 0; d < dimensions; d++) size = Math.max(size, loads[first + d]! * leastPerShare[d]!)
  return size
}

/** Finds the released copies new homes, large ones first; one that no node may hold goes back. */
const resettle = (search: Search, released: Released, readAhead: ReadAhead): void => {
  const order = largestFirst(Float64Array.from(released.sizes))
  const rows = Uint32Array.from(released.rows)
  for (let position = 0; position < order.length; position++) {
    if (position % placementsPerScan === 0) findRoomy(search)
    readAhead(rows, order, position)
    const row = rows[order[position]!]!
    const from = released.from[order[position]!]!
    search.layout.home[row] = -1
    const home = bestHome(
      search,
      row,
      shedSamples,
      (layout, _, node) => mayBalance(layout, row, node, from) && isWorthCopying(layout, row, node, from)
    )
    place(search.layout, row, home < 0 ? from : home)
  }
}
