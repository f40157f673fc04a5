/**
 * The layout is the planner's working copy of a cluster. While the planner tries moves, it tracks where each copy is
 * and how loaded each node is.
 *
 * A copy is identified by its row, `shard * copies + k`, and the copy with k = 0 leads. Loads are compared as ratios: 1
 * is a node's fair share of the load that can be spread, given its capacity.
 */
import { takersIn } from "./backoff.ts"
import type { Layout, Rules } from "./layoutModel.ts"
import { afterPending, countCopies } from "./pending.ts"
import { copyOn, makeRules } from "./rules.ts"
import { capacitiesIn, type ClusterSnapshot, mustBeEmptied, type ShardColumns, type SnapshotNode } from "./snapshot.ts"

export type { Layout } from "./layoutModel.ts"

/** Builds the working copy. */
export const makeLayout = (snapshot: ClusterSnapshot, penalty?: Rules["penalty"]): Layout => {
  const { dimensions, nodes, shards } = snapshot
  const replicas = afterPending(snapshot)
  const unreadable = new Uint8Array(nodes.length)
  const lead = readable(shards, shards.load, unreadable)
  const cost = costsOf(shards)
  const open = Uint8Array.from(takersIn(snapshot), (takes, n) => (takes && unreadable[n] === 0 ? 1 : 0))
  const data = cost?.reduce((sum, one, shard) => sum + (one - 1) * countCopies(replicas, shards.copies, shard), 0) ?? 0
  const layout: Layout = {
    shards: shards.count,
    nodes: nodes.length,
    dimensions: dimensions.length,
    copies: shards.copies,
    home: replicas.slice(),
    start: replicas,
    lead,
    follow: shards.followerLoad === undefined ? lead : readable(shards, shards.followerLoad, unreadable),
    cost,
    dataPerCost: data > 0 ? open.reduce((sum, flag) => sum + flag, 0) / data : 0,
    load: new Float64Array(nodes.length * dimensions.length),
    perShare: new Float64Array(nodes.length * dimensions.length),
    shareOfAll: new Float64Array(dimensions.length),
    leastPerShare: new Float64Array(dimensions.length),
    capacityShare: new Float64Array(nodes.length).fill(1),
    open,
    unreadable,
    closing: Uint8Array.from(nodes, ({ condition }) => (mustBeEmptied(condition) ? 1 : 0)),
    held: new Int32Array(nodes.length),
    tenantCopies: new Int32Array((snapshot.tenants?.length ?? 0) * nodes.length),
    ...groupByNode(replicas, nodes.length),
    guests: nodes.map(() => []),
    rules: makeRules(snapshot, penalty)
  }
  setFairShares(layout, addUpLoads(layout), nodes)
  return layout
}

/** The same working copy, as if its copies had been where they are now from the start. */
export const startFromHere = (layout: Layout): Layout => ({
  ...layout,
  start: layout.home.slice(),
  ...groupByNode(layout.home, layout.nodes),
  guests: layout.guests.map(() => [])
})

/** A working copy whose copies move independently of this one's. */
export const copyOfLayout = (layout: Layout): Layout => ({
  ...layout,
  ...standingOf(layout),
  guests: layout.guests.map((rows, node) =>
    rows.filter((row) => layout.home[row] === node && layout.start[row] !== node)
  )
})

/** How many copies the shard lacks. Negative if it has too many, and 0 if it states no number. */
export const missingCopies = ({ copies, home, rules }: Layout, shard: number): number => {
  let missing = rules.wanted?.[shard] ?? 0
  if (missing === 0) return 0
  for (let row = shard * copies; row < (shard + 1) * copies; row++) if (home[row]! >= 0) missing--
  return missing
}

/**
 * The loads with 0 for each that is not a finite number of at least 0. Every node with a copy of such a shard is
 * marked.
 */
const readable = (
  { copies, count, replicas }: ShardColumns,
  loads: Float64Array,
  unreadable: Uint8Array
): Float64Array => {
  const width = loads.length / Math.max(1, count)
  let mended = loads
  for (let index = 0; index < loads.length; index++) {
    if (isReadable(loads[index]!)) continue
    if (mended === loads) mended = loads.slice()
    mended[index] = 0
    const row = Math.floor(index / width) * copies
    for (const node of replicas.subarray(row, row + copies)) if (node >= 0) unreadable[node] = 1
  }
  return mended
}

/** Whether this can be a load. */
export const isReadable = (load: number): boolean => load >= 0 && load < Infinity

const costsOf = ({ count, size }: ShardColumns): Float64Array | undefined => {
  const mean = size === undefined ? 0 : size.reduce((sum, data) => sum + data, 0) / count
  return mean > 0 ? size?.map((data) => 1 + data / mean) : undefined
}

/** Counting sort of copies by their node. */
const groupByNode = (replicas: Int32Array, nodes: number): Pick<Layout, "residents" | "firstResident"> => {
  const firstResident = new Int32Array(nodes + 1)
  for (let row = 0; row < replicas.length; row++) if (replicas[row]! >= 0) firstResident[replicas[row]! + 1]!++
  for (let node = 0; node < nodes; node++) firstResident[node + 1]! += firstResident[node]!
  const next = firstResident.slice()
  const residents = new Int32Array(firstResident[nodes]!)
  for (let row = 0; row < replicas.length; row++) if (replicas[row]! >= 0) residents[next[replicas[row]!]!++] = row
  return { residents, firstResident }
}

/** Fills `load`; returns what can be spread over the open nodes, by dimension. */
const addUpLoads = (layout: Layout): Float64Array => {
  const { closing, copies, dimensions, home, lead, load, nodes, open } = layout
  const total = new Float64Array(dimensions)
  for (let row = 0; row < home.length; row++) {
    const node = home[row]!
    if (node < 0) {
      // A shard without an owner will be somebody's load.
      if (row % copies === 0 && layout.rules.leavesOrphans !== true)
        for (let d = 0; d < dimensions; d++) total[d]! += lead[firstLoadOf(layout, row) + d]!
      continue
    }
    charge(layout, row, node, 1)
  }
  countWantedCopies(layout, total)
  for (let node = 0; node < nodes; node++) {
    if (open[node] === 0 && closing[node] === 0) continue
    for (let d = 0; d < dimensions; d++) total[d]! += load[node * dimensions + d]!
  }
  return total
}

/** Followers that will be added count towards the total, and those that will be dropped don't. */
const countWantedCopies = (layout: Layout, total: Float64Array): void => {
  const { copies, dimensions, follow, home, rules } = layout
  for (const [shard, wanted] of rules.wanted?.entries() ?? []) {
    if (wanted === 0) continue
    const followers = missingCopies(layout, shard) - (home[shard * copies]! < 0 ? 1 : 0)
    for (let d = 0; d < dimensions; d++) total[d]! += followers * follow[shard * dimensions + d]!
  }
}

const setFairShares = (
  { capacityShare, dimensions, leastPerShare, nodes, open, perShare, shareOfAll }: Layout,
  total: Float64Array,
  listed: ReadonlyArray<SnapshotNode>
): void => {
  for (let d = 0; d < dimensions; d++) {
    const capacities = capacitiesIn(listed, d)
    shareOfAll[d] = total[d]! > 0 ? 1 / total[d]! : 0
    let room = 0
    for (let node = 0; node < nodes; node++) if (open[node] === 1) room += capacities[node]!
    for (let node = 0; node < nodes; node++) {
      const fairShare = (total[d]! * capacities[node]!) / room
      perShare[node * dimensions + d] = fairShare > 0 ? 1 / fairShare : 0
      capacityShare[node] = Math.min(capacityShare[node]!, capacities[node]! / room)
    }
    leastPerShare[d] = Infinity
    for (let node = 0; node < nodes; node++) {
      if (open[node] === 1) leastPerShare[d] = Math.min(leastPerShare[d]!, perShare[node * dimensions + d]!)
    }
  }
}

/** Gives a shard new loads; fair shares follow with `scaleFairShares`. */
export const changeLoad = (layout: Layout, shard: number, load: ReadonlyArray<number>): void => {
  const { copies, dimensions, home, lead } = layout
  const rows = Array.from({ length: copies }, (_, copy) => shard * copies + copy).filter((row) => home[row]! >= 0)
  for (const row of rows) charge(layout, row, home[row]!, -1)
  for (let d = 0; d < dimensions; d++) lead[shard * dimensions + d] = load[d]!
  for (const row of rows) charge(layout, row, home[row]!, 1)
}

/** Adjusts fair shares to what the nodes carry now; shards without an owner are left out until the next layout. */
export const scaleFairShares = (layout: Layout): void => {
  const { closing, dimensions, leastPerShare, load, nodes, open, perShare, shareOfAll } = layout
  for (let d = 0; d < dimensions; d++) {
    let total = 0
    for (let node = 0; node < nodes; node++) {
      if (open[node] === 1 || closing[node] === 1) total += load[node * dimensions + d]!
    }
    if (total === 0 || shareOfAll[d] === 0) continue
    const change = 1 / (shareOfAll[d]! * total)
    for (let node = 0; node < nodes; node++) perShare[node * dimensions + d]! *= change
    leastPerShare[d]! *= change
    shareOfAll[d] = 1 / total
  }
}

/** The array that holds the loads of this copy, from `firstLoadOf` on. */
export const loadsOf = ({ copies, follow, lead }: Layout, row: number): Float64Array =>
  row % copies === 0 ? lead : follow

/** Index of a copy's load in the first dimension. */
export const firstLoadOf = ({ copies, dimensions }: Layout, row: number): number =>
  Math.floor(row / copies) * dimensions

/** The loads of the nodes, as they are or as they will be. */
export type Loads = Pick<Layout, "dimensions" | "load" | "perShare">

/** A node's largest ratio of any dimension. */
export const fullness = ({ dimensions, load, perShare }: Loads, node: number): number => {
  let largest = 0
  for (let index = node * dimensions; index < (node + 1) * dimensions; index++) {
    const ratio = load[index]! * perShare[index]!
    if (ratio > largest) largest = ratio
  }
  return largest
}

/** The `fullness` of the fullest open node. */
export const fullestIn = (layout: Layout): number =>
  layout.open.reduce((most, isOpen, node) => Math.max(most, isOpen * fullness(layout, node)), 0)

/** What `fullness` would be with this copy added (`sign` 1) or taken away (-1). */
export const fullnessWith = (layout: Layout, node: number, row: number, sign: 1 | -1): number => {
  const { dimensions, load, perShare } = layout
  const loads = loadsOf(layout, row)
  const from = firstLoadOf(layout, row)
  const to = node * dimensions
  let largest = 0
  for (let d = 0; d < dimensions; d++) {
    const ratio = (load[to + d]! + sign * loads[from + d]!) * perShare[to + d]!
    if (ratio > largest) largest = ratio
  }
  return largest
}

/** Moves a copy; node -1 takes it off every node. */
export const place = (layout: Layout, row: number, node: number): void => {
  const { guests, home, start } = layout
  const before = home[row]!
  if (before >= 0) charge(layout, row, before, -1)
  home[row] = node
  if (node < 0) return
  charge(layout, row, node, 1)
  if (start[row] !== node) guests[node]!.push(row)
}

const charge = (layout: Layout, row: number, node: number, sign: 1 | -1): void => {
  const { copies, dimensions, held, load, nodes, rules, tenantCopies } = layout
  held[node]! += sign
  const tenant = rules.tenants?.ofShard[Math.floor(row / copies)] ?? -1
  if (tenant >= 0) tenantCopies[tenant * nodes + node]! += sign
  const loads = loadsOf(layout, row)
  const from = firstLoadOf(layout, row)
  for (let d = 0; d < dimensions; d++) load[node * dimensions + d]! += sign * loads[from + d]!
}

/** Puts every copy back to where it was, with the loads that belong to that. */
export const restore = (layout: Layout, { held, home, load, tenantCopies }: Standing): void => {
  layout.held.set(held)
  layout.tenantCopies.set(tenantCopies)
  layout.home.set(home)
  layout.load.set(load)
}

/** Where every copy is, and what that costs each node. */
export type Standing = Pick<Layout, "held" | "home" | "load" | "tenantCopies">

/** Remembers the present standing for `restore`. */
export const standingOf = (layout: Layout): Standing => ({
  ...firstStanding(layout),
  home: layout.home.slice()
})

/** The same while no copy has moved: `start` says where they are, and need not be written down again. */
export const firstStanding = ({ held, load, start, tenantCopies }: Layout): Standing => ({
  held: held.slice(),
  tenantCopies: tenantCopies.slice(),
  home: start,
  load: load.slice()
})

/** Hands the lead to copy `row`: it changes places with the shard's row 0. */
export const handLead = (layout: Layout, row: number): void => {
  const { copies, home } = layout
  const leading = row - (row % copies)
  const from = home[leading]!
  const to = home[row]!
  place(layout, leading, -1)
  place(layout, row, -1)
  place(layout, leading, to)
  place(layout, row, from)
}

/** Takes the step that `mayStep` describes. */
export const takeStep = (layout: Layout, row: number, node: number): void => {
  const heir = node < 0 ? -1 : copyOn(layout, row, node)
  if (heir >= 0) handLead(layout, heir)
  else place(layout, row, node)
}

/** Takes a copy away for good. If it leads, another copy takes over, on an open node if there is one. */
export const dropCopy = (layout: Layout, row: number): void => {
  const { copies, home, open } = layout
  const heirs = row % copies === 0 ? Array.from({ length: copies - 1 }, (_, copy) => row + 1 + copy) : []
  const heir = heirs.find((other) => open[home[other]!] === 1) ?? heirs.find((other) => home[other]! >= 0)
  if (heir !== undefined) handLead(layout, heir)
  place(layout, heir ?? row, -1)
}

/** Whether a shard has left a node that must be emptied. */
export const isEmptying = ({ closing, home, start }: Layout): boolean =>
  start.some((node, row) => closing[node] === 1 && home[row] !== node)

/** Rows of the copies that the node has now. */
export const copiesAt = ({ firstResident, guests, home, residents }: Layout, node: number): Int32Array => {
  const first = firstResident[node]!
  const end = firstResident[node + 1]!
  const came = new Set(guests[node])
  const found = new Int32Array(end - first + came.size)
  let count = 0
  for (let index = first; index < end; index++) {
    const row = residents[index]!
    if (home[row] === node) found[count++] = row
  }
  for (const row of came) if (home[row] === node) found[count++] = row
  return found.subarray(0, count)
}
