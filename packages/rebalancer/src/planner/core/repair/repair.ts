/**
 * Before balancing, this phase repairs unowned shards, missing copies and nodes that must be emptied, and enforces
 * pins, tenants, failure domains and limits. It moves only copies that violate a constraint. What it cannot fix stays
 * in place and is reported.
 */
import {
  copiesAt,
  firstLoadOf,
  fullnessWith,
  handLead,
  isEmptying,
  type Layout,
  loadsOf,
  missingCopies,
  takeStep
} from "../model/layout.ts"
import {
  copyOn,
  isAtPin,
  isCrowded,
  keepsDomains,
  mayBalance,
  mayHold,
  mayLead,
  mayStep,
  repairPenalty
} from "../model/rules.ts"
import { bestHome, findRoomy, type Search } from "../model/search.ts"
import { countBeyondSpread, isBeyondSpread, tenantAllows } from "../model/tenants.ts"
import { depthMax, makeChains } from "./chains.ts"
import { isSmall, type Need, repack } from "./repack.ts"
import { isTinyAddition, makeTinySpread, type TinySpread } from "./spreadTiny.ts"

/** Homes tried for each copy in a large cluster. */
const repairSamples = 48

type Cause = "tenant" | "domain" | "limit" | "spread"

/** Shards that moved because of a constraint, with the first one that they broke. */
export type Mended = ReadonlyMap<number, Cause>

/** Takes the copy's load to a node that `accepts` it, by default one without a copy. Returns whether there was one. */
type Move = (row: number, accepts?: (node: number) => boolean) => boolean

/** One kind of repair. It has a `cause` if neither the node nor a pin shows why a copy moves. */
interface Repair {
  readonly cause?: Cause
  /** Whether it runs without `balancing` too. */
  readonly isUrgent?: boolean
  readonly run: (search: Search, move: Move) => void
}

/** The most urgent first. */
export const repairs: ReadonlyArray<Repair> = [
  { isUrgent: true, run: (search, move) => rehome(search, Infinity, move) },
  { isUrgent: true, run: (search, move) => addMissing(search, move) },
  { run: (search, move) => followPins(search, move) },
  { cause: "tenant", run: (search, move) => obeyTenants(search, move) },
  { cause: "domain", run: (search, move) => spreadOverDomains(search, move) },
  { cause: "limit", run: (search, move) => respectLimits(search, move) },
  { cause: "spread", run: (search, move) => spreadTenants(search, move) }
]

/** The repairs that give a home to copies that have none, or must leave theirs. */
export const urgentRepairs = repairs.filter(({ isUrgent }) => isUrgent === true)

/**
 * Fixes what can be fixed. With `isDrainAlone`, nodes above a limit wait while other nodes are being emptied, and no
 * room is made.
 */
export const repair = (search: Search, isDrainAlone = false, kinds = repairs): Mended => {
  const { layout } = search
  const causes = new Map<number, Cause>()
  const chains = makeChains(layout)
  /** Runs one kind of repair, with chains up to this depth. Returns whether a copy found no home. */
  const isBlocked = ({ cause, run }: Repair, depth: number): boolean => {
    const fitsSomewhere = makeRoomCheck(layout)
    const findHome = makeFindHome(search)
    let hasFailed = false
    run(search, (row, accepts) => {
      const shard = Math.floor(row / layout.copies)
      if (depth > 0 && !chains.hasTriesLeft()) return false
      // In a full cluster, trying every node for every copy would use up the effort of each plan.
      const isThorough = cause !== "limit" || fitsSomewhere(row)
      const hasMoved = findHome(row, accepts, isThorough) || (depth > 0 && chains.repair(row, depth, accepts))
      if (hasMoved && cause !== undefined && !causes.has(shard)) causes.set(shard, cause)
      hasFailed ||= !hasMoved
      return hasMoved
    })
    return hasFailed
  }
  findRoomy(search)
  const onlyEmpties = layout.rules.onlyEmpties === true
  let blocked = kinds.filter(
    (kind) =>
      (kind.isUrgent === true || !onlyEmpties) &&
      !(kind.cause === "limit" && isDrainAlone && isEmptying(layout)) &&
      isBlocked(kind, 0)
  )
  if (isDrainAlone || onlyEmpties || !layout.rules.isRoomScarce) return causes
  // The shortest chains come first. A plan may hold only a part of a chain, and the next plan must continue it.
  for (let depth = 1; depth <= depthMax && chains.hasTriesLeft(); depth++)
    blocked = blocked.filter((kind) => isBlocked(kind, depth))
  return causes
}

/** Returns whether a copy, or only its leadership, fits into the largest room that any node has now. */
const makeRoomCheck = (layout: Layout) => {
  const { copies, dimensions, follow, load, open, rules } = layout
  const rooms = Array.from({ length: dimensions }, () => 0)
  for (const [index, limit] of rules.limits?.entries() ?? []) {
    const d = index % dimensions
    if (open[(index - d) / dimensions] === 1) rooms[d] = Math.max(rooms[d]!, limit - load[index]!)
  }
  return (row: number): boolean => {
    const loads = loadsOf(layout, row)
    const first = firstLoadOf(layout, row)
    const fits = (kept: number): boolean =>
      rooms.every((room, d) => loads[first + d]! - kept * follow[first + d]! <= room)
    return fits(0) || (copies > 1 && loads !== follow && fits(1))
  }
}

/** Whether `repairTogether` may find what `repair` does not. */
export const mayRepack = (layout: Layout): boolean =>
  layout.rules.limits !== undefined && layout.rules.onlyEmpties !== true && isSmall(layout)

/** The repairs that need each other's room. */
export interface Repacked {
  readonly mended: Mended
  /** The shards that move, in an order in which each finds its room. */
  readonly sequence: ReadonlyArray<number>
}

/** Looks for all repairs at once, in up to `most` steps. One by one, an early repair may take the room of a later one. */
export const repairTogether = (search: Search, most = Infinity): Repacked => {
  const { layout } = search
  const needs = new Map<number, Need & { readonly cause: Repair["cause"] }>()
  for (const { cause, run } of repairs) {
    run(search, (row, accepts = (node) => copyOn(layout, row, node) < 0) => {
      if (!needs.has(row)) needs.set(row, { accepts, mustMove: cause !== "limit", cause })
      return false
    })
  }
  const steps = repack(search, { needs, most })
  const causes = steps.flatMap(({ row, shard }) => {
    const cause = needs.get(row)?.cause
    return cause === undefined ? [] : [[shard, cause] as const]
  })
  return { mended: new Map(causes), sequence: steps.map(({ shard }) => shard) }
}

/**
 * Gives homes to shards without an owner and to copies on nodes that must be emptied; leaders first, then large before
 * small, up to `most`.
 */
export const rehome = (search: Search, most = Infinity, move: Move = makeFindHome(search)): void => {
  const { layout } = search
  for (const [count, row] of findHomeless(search).slice(0, most).entries()) {
    if (count % 1024 === 1023) findRoomy(search)
    const isOrphan = layout.home[row]! < 0
    // A copy that is there already can lead at once, long before a new copy has caught up.
    const heir = row % layout.copies === 0 ? leastFullHeir(search, row) : -1
    if (heir >= 0) handLead(layout, heir)
    if (heir >= 0 && isOrphan) continue
    move(heir >= 0 ? heir : row)
  }
}

/**
 * Returns a function that moves the copy to its best home, if it has one. It takes a home that costs the shard a domain
 * only if it finds no other. With `isThorough`, it tries every node when the sampled ones are all ruled out.
 */
const makeFindHome = (search: Search) => {
  const { layout } = search
  let spread: TinySpread | undefined
  return (row: number, accepts?: (node: number) => boolean, isThorough = true): boolean => {
    const tiny = isTinyAddition(layout, row) ? (spread ??= makeTinySpread(layout)) : undefined
    const choose = tiny?.bestHome ?? bestHome
    const allows: typeof mayHold = accepts
      ? (_, __, node) => accepts(node) && mayStep(layout, row, node, true)
      : mayHold
    const spreads: typeof mayHold = (_, __, node) => allows(layout, row, node) && keepsDomains(layout, row, node)
    let home = layout.rules.levels.length > 0 ? mildestHome(search, row, spreads, choose) : -1
    if (home < 0) home = mildestHome(search, row, allows, choose)
    if (home < 0 && isThorough && search.effort > 0) home = choose(search, row, Infinity, allows)
    if (home < 0) return false
    takeStep(layout, row, home)
    tiny?.count(row)
    return true
  }
}

/** The best of the allowed homes that have the lowest penalty. */
const mildestHome = (search: Search, row: number, allows: typeof mayHold, choose: TinySpread["bestHome"]): number => {
  const { layout } = search
  if (layout.rules.penalty === undefined) return choose(search, row, repairSamples, allows)
  const penalties = Array.from({ length: layout.nodes }, (_, node) =>
    allows(layout, row, node) ? repairPenalty(layout, row, node) : Infinity
  )
  const least = Math.min(...penalties)
  return least === Infinity ? -1 : choose(search, row, Infinity, (_, __, node) => penalties[node] === least)
}

/**
 * Adds copies to the shards that have fewer than they want. The first copy leads, so a shard whose leader has no home
 * gets none.
 */
const addMissing = (search: Search, move: Move): void => {
  const { layout } = search
  if (layout.rules.wanted === undefined) return
  let added = 0
  for (let row = 0; row < layout.home.length; row++) {
    if (layout.home[row]! >= 0 || missingCopies(layout, Math.floor(row / layout.copies)) <= 0) continue
    if (layout.home[row - (row % layout.copies)]! < 0) continue
    if (added++ % 1024 === 0) findRoomy(search)
    move(row)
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
const followPins = ({ layout }: Search, move: Move): void => {
  const { copies, home, open, rules } = layout
  for (const [shard, pin] of rules.pins) {
    const leading = shard * copies
    if (pin < 0 || open[pin] === 0 || home[leading] === pin) continue
    if (home[leading]! < 0 && rules.leavesOrphans === true) continue
    // If a tenant's pins name more nodes than it may use, its repair would take the copy away from this one again.
    const isOutranked = tenantAllows(layout, leading, pin, true) && !tenantAllows(layout, leading, pin)
    if (isOutranked && copyOn(layout, leading, pin) < 0) continue
    const bring = (row: number): boolean => {
      if (!mayStep(layout, row, pin, true)) return move(row, (node) => node === pin)
      takeStep(layout, row, pin)
      return true
    }
    // If a follower fills the pin's failure domain, that copy moves, and then takes the lead.
    const level = rules.levels.findLast((one) => isCrowded(layout, one, leading, pin))
    const rival = home
      .subarray(leading, leading + copies)
      .findLastIndex((node) => level !== undefined && level.domainOf[node] === level.domainOf[pin])
    if (rival <= 0 || copyOn(layout, leading, pin) >= 0 || bring(leading + rival)) bring(leading)
  }
}

/** Moves copies off nodes where their tenant does not allow them. */
const obeyTenants = (search: Search, move: Move): void => {
  const { layout } = search
  const { home, rules } = layout
  if (rules.tenants === undefined) return
  search.effort -= home.length
  for (let row = 0; row < home.length; row++) {
    if (home[row]! < 0 || tenantAllows(layout, row, home[row]!)) continue
    move(row, (node) => copyOn(layout, row, node) < 0 && tenantAllows(layout, row, node))
  }
}

/**
 * Moves copies off nodes that have too many of a tenant with `spread`. That is a wish, so only moves that balancing may
 * make will do. Copies that the plan moves anyway go first, then followers, and of those the smallest.
 */
const spreadTenants = (search: Search, move: Move): void => {
  const { layout } = search
  const { copies, home, open, rules, start } = layout
  if (countBeyondSpread(layout) === 0) return
  search.effort -= home.length
  const isBeyond = (row: number): boolean =>
    open[home[row]!] === 1 && isBeyondSpread(layout, Math.floor(row / copies), home[row]!)
  const rank = (row: number): number => (home[row] === start[row] ? 1 + Number(row % copies === 0) : 0)
  const rows = [...home.keys()].filter((row) => isBeyond(row) && rules.resting[Math.floor(row / copies)] === 0)
  for (const row of rows.toSorted((a, b) => rank(a) - rank(b) || sizeOf(layout, a) - sizeOf(layout, b)))
    if (isBeyond(row)) move(row, (node) => mayBalance(layout, row, node))
}

/** Moves copies out of domains that hold more of a shard than they should. */
const spreadOverDomains = (search: Search, move: Move): void => {
  const { layout } = search
  const { home, rules } = layout
  for (const level of rules.levels) {
    search.effort -= home.length * layout.copies
    for (let row = 0; row < home.length; row++) {
      if (home[row]! < 0 || !isCrowded(layout, level, row, home[row]!) || isAtPin(layout, row)) continue
      move(row, (node) => copyOn(layout, row, node) < 0 && !isCrowded(layout, level, row, node))
    }
  }
}

/**
 * Takes load off nodes that carry more than their limit. Small copies go first, because what is over a limit is seldom
 * much. A leader may hand over instead, if following costs less.
 */
const respectLimits = (search: Search, move: Move): void => {
  const { layout } = search
  const { dimensions, follow, home, load, rules, shareOfAll } = layout
  const { limits } = rules
  if (limits === undefined) return
  /** The copy's load in the dimensions in which the node is over its limit. */
  const excessBy = (row: number, node: number, loads = loadsOf(layout, row)): number => {
    let sum = 0
    for (let d = 0, index = node * dimensions; d < dimensions; d++, index++)
      if (load[index]! > limits[index]!) sum += loads[firstLoadOf(layout, row) + d]! * shareOfAll[d]!
    return sum
  }
  const over = new Set(
    [...limits.keys()].filter((at) => load[at]! > limits[at]!).map((at) => Math.floor(at / dimensions))
  )
  const ranked = [...over].flatMap((node) =>
    Array.from(copiesAt(layout, node), (row) => ({
      row,
      node,
      rank: excessBy(row, node)
    }))
  )
  for (const { node, row } of ranked.toSorted((a, b) => a.rank - b.rank || a.row - b.row)) {
    if (home[row] !== node || excessBy(row, node) === 0 || isAtPin(layout, row)) continue
    move(row, (to) => copyOn(layout, row, to) < 0 || excessBy(row, node) > excessBy(row, node, follow))
  }
}
