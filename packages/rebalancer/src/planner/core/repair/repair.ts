/**
 * Before balancing, this phase repairs unowned shards, missing copies and nodes that must be emptied, and enforces
 * pins, tenants, failure domains and limits. It moves only copies that violate a constraint. What it cannot fix stays
 * in place and is reported.
 */
import { isEmptying } from "../model/isEmptying.ts"
import {
  copiesAt,
  firstLoadOf,
  fullnessWith,
  handLead,
  type Layout,
  loadsOf,
  missingCopies,
  place
} from "../model/layout.ts"
import { type DomainLevel, isAtPin, isCrowded, keepsDomains, mayHold, mayLead, repairPenalty } from "../model/rules.ts"
import { bestHome, candidates, findRoomy, type Search } from "../model/search.ts"
import { tenantAllows } from "../model/tenants.ts"
import { displaceForStranded } from "./displace.ts"

/** Homes tried for each copy in a large cluster. */
const repairSamples = 48

/** Shards that moved because of a constraint, with the first one that they broke. */
export type Mended = ReadonlyMap<number, "tenant" | "domain" | "limit">

/** One kind of repair. It returns the copies that it moved, if their node or pin does not show why. */
interface Repair {
  readonly cause?: "tenant" | "domain" | "limit"
  /** Whether it runs without `balancing` too. */
  readonly isUrgent?: boolean
  readonly run: (search: Search) => ReadonlyArray<number> | void
}

/** The most urgent first. */
export const repairs: ReadonlyArray<Repair> = [
  { isUrgent: true, run: (search) => rehome(search) },
  { isUrgent: true, run: (search) => addMissing(search) },
  { run: (search) => followPins(search) },
  { cause: "tenant", run: (search) => obeyTenants(search) },
  { cause: "domain", run: (search) => spreadOverDomains(search) },
  { cause: "limit", run: (search) => respectLimits(search) },
  { run: displaceForStranded }
]

/** The repairs that give a home to copies that have none, or must leave theirs. */
export const urgentRepairs = repairs.filter(({ isUrgent }) => isUrgent === true)

/**
 * Fixes what can be fixed. With `isDrainAlone`, nodes above a limit wait while other nodes are being emptied, and no
 * copy is displaced.
 */
export const repair = (search: Search, isDrainAlone = false, kinds = repairs): Mended => {
  findRoomy(search)
  const mended = new Map<number, "tenant" | "domain" | "limit">()
  const allowed = kinds.filter(({ isUrgent = false }) => isUrgent || search.layout.rules.onlyEmpties !== true)
  for (const { cause, run } of allowed) {
    if (cause === "limit" && isDrainAlone && isEmptying(search.layout)) continue
    if (run === displaceForStranded && isDrainAlone) continue
    for (const row of run(search) ?? []) {
      const shard = Math.floor(row / search.layout.copies)
      if (cause !== undefined && !mended.has(shard)) mended.set(shard, cause)
    }
  }
  return mended
}

/**
 * Gives homes to shards without an owner and to copies on nodes that must be emptied; leaders first, then large before
 * small, up to `most`.
 */
export const rehome = (search: Search, most = Infinity): void => {
  const { layout } = search
  for (const [count, row] of findHomeless(search).slice(0, most).entries()) {
    if (count % 1024 === 1023) findRoomy(search)
    const isOrphan = layout.home[row]! < 0
    // A copy that is there already can lead at once, long before a new copy has caught up.
    const heir = row % layout.copies === 0 ? leastFullHeir(search, row) : -1
    if (heir >= 0) handLead(layout, heir)
    if (heir >= 0 && isOrphan) continue
    const moving = heir >= 0 ? heir : row
    findHome(search, moving)
  }
}

/** Moves the copy to its best home, if it has one. When the sampled nodes are all ruled out, it tries every node. */
const findHome = (search: Search, row: number): void => {
  let home = homeForRepair(search, row)
  if (home < 0 && search.effort > 0) home = bestHome(search, row, Infinity)
  if (home >= 0) place(search.layout, row, home)
}

/** A repair takes a home that costs the shard a domain only if it finds no other. */
const homeForRepair = (search: Search, row: number): number => {
  const spread = search.layout.rules.levels.length > 0 ? mildestHome(search, row, maySpread) : -1
  return spread >= 0 ? spread : mildestHome(search, row, mayHold)
}

const maySpread: typeof mayHold = (layout, row, node) => mayHold(layout, row, node) && keepsDomains(layout, row, node)

/** The best of the allowed homes that have the lowest penalty. */
const mildestHome = (search: Search, row: number, allows: typeof mayHold): number => {
  const { layout } = search
  if (layout.rules.penalty === undefined) return bestHome(search, row, repairSamples, allows)
  const penalties = Array.from({ length: layout.nodes }, (_, node) =>
    allows(layout, row, node) ? repairPenalty(layout, row, node) : Infinity
  )
  const least = Math.min(...penalties)
  return least === Infinity ? -1 : bestHome(search, row, Infinity, (_, __, node) => penalties[node] === least)
}

/**
 * Adds copies to the shards that have fewer than they want. The first copy leads, so a shard whose leader has no home
 * gets none.
 */
const addMissing = (search: Search): void => {
  const { layout } = search
  if (layout.rules.wanted === undefined) return
  let added = 0
  for (let row = 0; row < layout.home.length; row++) {
    if (layout.home[row]! >= 0 || missingCopies(layout, Math.floor(row / layout.copies)) <= 0) continue
    if (layout.home[row - (row % layout.copies)]! < 0) continue
    if (added++ % 1024 === 0) findRoomy(search)
    findHome(search, row)
  }
}

const findHomeless = (search: Search): ReadonlyArray<number> => {
  const { closing, copies, dimensions, home, rules } = search.layout
  const found: Array<{ readonly row: number; readonly size: number }> = []
  for (let row = 0; row < home.length; row++) {
    const node = home[row]!
    if (node < 0 ? row % copies !== 0 || rules.leavesOrphans === true : closing[node] === 0) continue
    found.push({ row, size: sizeOf(search.layout, row) })
  }
  search.effort -= home.length + found.length * dimensions
  const rank = (row: number): number => (row % copies === 0 ? 0 : 1)
  return found.toSorted((a, b) => rank(a.row) - rank(b.row) || b.size - a.size || a.row - b.row).map(({ row }) => row)
}

/** The copy's largest share of all there is, in any dimension. */
const sizeOf = (layout: Layout, row: number): number => {
  const { dimensions, shareOfAll } = layout
  const loads = loadsOf(layout, row)
  const first = firstLoadOf(layout, row)
  let size = 0
  for (let d = 0; d < dimensions; d++) size = Math.max(size, loads[first + d]! * shareOfAll[d]!)
  return size
}

/** The shard's copy on the open node that leading would fill least, or -1. */
const leastFullHeir = ({ layout }: Search, leading: number): number => {
  let best = -1
  let least = Infinity
  for (let row = leading + 1; row < leading + layout.copies; row++) {
    const node = layout.home[row]!
    if (!mayLead(layout, row)) continue
    const ratio = fullnessWith(layout, node, leading, 1)
    if (ratio >= least) continue
    least = ratio
    best = row
  }
  return best
}

/** Brings the leading copies of pinned shards to their nodes. */
const followPins = ({ layout }: Search): void => {
  const { copies, home, open, rules } = layout
  for (const [shard, node] of rules.pins) {
    const leading = shard * copies
    if (node < 0 || open[node] === 0 || home[leading] === node) continue
    if (home[leading]! < 0 && rules.leavesOrphans === true) continue
    const there = home.subarray(leading, leading + copies).indexOf(node)
    if (there > 0 && mayLead(layout, leading + there)) handLead(layout, leading + there)
    else if (mayHold(layout, leading, node)) place(layout, leading, node)
  }
}

/** Moves copies off nodes where their tenant does not allow them; returns which. */
const obeyTenants = (search: Search): ReadonlyArray<number> => {
  const { layout } = search
  const { home, rules } = layout
  if (rules.tenants === undefined) return []
  const moved: Array<number> = []
  search.effort -= home.length
  for (let row = 0; row < home.length; row++) {
    if (home[row]! < 0 || tenantAllows(layout, row, home[row]!)) continue
    const better = homeForRepair(search, row)
    if (better < 0) continue
    place(layout, row, better)
    moved.push(row)
  }
  return moved
}

/**
 * Moves copies out of domains that hold more of a shard than they should, where a better domain has a node for them;
 * returns which.
 */
const spreadOverDomains = (search: Search): ReadonlyArray<number> => {
  const { layout } = search
  const { home, rules } = layout
  const moved: Array<number> = []
  for (const level of rules.levels) {
    search.effort -= home.length * layout.copies
    for (let row = 0; row < home.length; row++) {
      const node = home[row]!
      if (node < 0 || !isCrowded(layout, level, row, node) || isAtPin(layout, row)) continue
      const better = leastCrowded(search, level, row)
      if (better < 0) continue
      place(layout, row, better)
      moved.push(row)
    }
  }
  return moved
}

const leastCrowded = (search: Search, level: DomainLevel, row: number): number => {
  const { layout } = search
  if (layout.rules.penalty !== undefined)
    return mildestHome(search, row, (_, __, node) => !isCrowded(layout, level, row, node) && mayHold(layout, row, node))
  let best = -1
  let least = Infinity
  for (const node of candidates(search, repairSamples)) {
    if (isCrowded(layout, level, row, node) || !mayHold(layout, row, node)) continue
    const ratio = fullnessWith(layout, node, row, 1)
    if (ratio >= least) continue
    least = ratio
    best = node
  }
  return best
}

/**
 * Takes copies off nodes that carry more than their limit, small ones first: what is over a limit is seldom much.
 * Returns which.
 */
const respectLimits = (search: Search): ReadonlyArray<number> => {
  const { layout } = search
  const { dimensions, load, nodes, rules } = layout
  const { limits } = rules
  const moved: Array<number> = []
  if (limits === undefined) return moved
  for (let node = 0; node < nodes; node++) {
    for (let d = 0; d < dimensions; d++) {
      const index = node * dimensions + d
      if (load[index]! <= limits[index]!) continue
      const loadIn = (row: number): number => loadsOf(layout, row)[firstLoadOf(layout, row) + d]!
      const rows = copiesAt(layout, node).toSorted((a, b) => loadIn(a) - loadIn(b) || a - b)
      for (const row of rows) {
        if (load[index]! <= limits[index]!) break
        const home = loadIn(row) > 0 && !isAtPin(layout, row) ? homeForRepair(search, row) : -1
        if (home < 0) continue
        place(layout, row, home)
        moved.push(row)
      }
    }
  }
  return moved
}
