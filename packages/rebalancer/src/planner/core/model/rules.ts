/** These hard constraints say where a copy may be placed. Balancing never violates them. */
import { avoidedIn, takersIn, waitingShards } from "./backoff.ts"
import type { DomainLevel, Layout, Rules } from "./layoutModel.ts"
import { wasOn } from "./penalty.ts"
import { afterPending, countCopies } from "./pending.ts"
import type { ClusterSnapshot } from "./snapshot.ts"
import { isBeyondSpread, makeTenants, suitsTenant, tenantAllows } from "./tenants.ts"

export type { DomainLevel, Rules } from "./layoutModel.ts"

/** Indexes the constraints. */
export const makeRules = (snapshot: ClusterSnapshot, penalty?: Rules["penalty"]): Rules => {
  const { dimensions, nodes, pending = [], pins = [], resting = [], shards } = snapshot
  const indexes = new Map(nodes.map(({ id }, index) => [id, index]))
  const depth = shards.copies === 1 ? 0 : Math.max(0, ...nodes.map(({ domains = [] }) => domains.length))
  const hasLimits = nodes.some(({ limit }) => limit !== undefined)
  const avoids = avoidedIn(snapshot)
  const tenants = makeTenants(snapshot)
  const mayMisplace = tenants !== undefined || depth > 0
  return {
    levels: Array.from({ length: depth }, (_, level) => domainLevel(snapshot, level)),
    wanted: reachableCounts(snapshot),
    leavesOrphans: snapshot.without?.includes("adds") === true,
    onlyEmpties: snapshot.without?.includes("balancing") === true,
    prefersRuns: snapshot.prefersRuns === true,
    pins: new Map(pins.map(({ node, shard }) => [shard, indexes.get(node) ?? -1])),
    resting: restingShards(shards.count, [
      ...resting,
      ...waitingShards(snapshot),
      ...[...pins, ...pending].map(({ shard }) => shard)
    ]),
    limits: hasLimits
      ? Float64Array.from(nodes.flatMap(({ limit }) => dimensions.map((_, d) => limit?.[d] ?? Infinity)))
      : undefined,
    isAmount: dimensions.map((dimension) => snapshot.amounts?.includes(dimension) === true),
    avoids: avoids && ((shard, node) => avoids(shard, nodes[node]!.id)),
    tenants,
    ...(penalty && { penalty }),
    mayMisplace,
    isRoomScarce: hasLimits || tenants !== undefined,
    dependsOnOrder: mayMisplace || penalty !== undefined
  }
}

/** A shard keeps its number of copies if the step that would change it cannot be taken. */
const reachableCounts = (snapshot: ClusterSnapshot): Int32Array | undefined => {
  const { shards, without = [] } = snapshot
  if (shards.wanted === undefined || without.length === 0) return shards.wanted
  const replicas = afterPending(snapshot)
  return shards.wanted.map((wanted, shard) => {
    const missing = wanted - countCopies(replicas, shards.copies, shard)
    return missing !== 0 && without.includes(missing > 0 ? "adds" : "drops") ? 0 : wanted
  })
}

const restingShards = (count: number, resting: ReadonlyArray<number>): Uint8Array => {
  const flags = new Uint8Array(count)
  for (const shard of resting) flags[shard] = 1
  return flags
}

const domainLevel = (snapshot: ClusterSnapshot, level: number): DomainLevel => {
  const { nodes } = snapshot
  const { copies } = snapshot.shards
  const takers = takersIn(snapshot)
  const indexes = new Map<string, number>()
  const domainOf = Int32Array.from(nodes, ({ domains = [], id }) => {
    // Two racks may have one name in different zones.
    const name = level < domains.length ? JSON.stringify(domains.slice(0, level + 1)) : id
    const index = indexes.get(name) ?? indexes.size
    indexes.set(name, index)
    return index
  })
  const usable = domainOf.filter((_, node) => takers[node])
  const sizes = Array.from(Map.groupBy(usable, (domain) => domain).values(), ({ length }) => length)
  return {
    domainOf,
    copiesMax: Math.ceil(copies / Math.max(1, sizes.length)),
    copiesMaxByWanted: Array.from({ length: copies + 1 }, (_, count) => leastPerDomain(sizes, count))
  }
}

/** The lowest limit for each domain at which domains with these numbers of nodes can hold all copies. */
const leastPerDomain = (sizes: ReadonlyArray<number>, copies: number): number => {
  const roomWith = (limit: number): number => sizes.reduce((sum, size) => sum + Math.min(size, limit), 0)
  const placeable = Math.min(copies, roomWith(copies))
  let limit = 1
  while (roomWith(limit) < placeable) limit++
  return limit
}

/** Whether the node's domain already has as many of the shard's other copies as it should. */
export const isCrowded = (layout: Layout, level: DomainLevel, row: number, node: number): boolean => {
  const others = companions(layout, level, row, node)
  if (others === 0) return false
  return others >= (level.copiesMaxByWanted?.[copiesWanted(layout, Math.floor(row / layout.copies))] ?? level.copiesMax)
}

/** A shard that states no number keeps the one that it has. */
const copiesWanted = ({ copies, rules, start }: Layout, shard: number): number => {
  const stated = rules.wanted?.[shard] ?? 0
  return stated > 0 ? stated : countCopies(start, copies, shard)
}

/**
 * Whether the shard is in as many domains as before, at every level, when this copy goes from `from` to the node. A new
 * copy must add one.
 */
export const keepsDomains = (layout: Layout, row: number, node: number, from = layout.home[row]!): boolean => {
  for (const level of layout.rules.levels) {
    const isAlone = from < 0 || companions(layout, level, row, from) === 0
    if (isAlone && companions(layout, level, row, node) > 0) return false
  }
  return true
}

/**
 * Whether balancing may move the copy to the node. Only a repair may cost a shard one of its domains, or exceed its
 * tenant's `spread`.
 */
export const mayBalance = (layout: Layout, row: number, node: number, from = layout.home[row]!): boolean => {
  if (
    !obeysRules(layout, row, node) ||
    !keepsDomains(layout, row, node, from) ||
    isBeyondSpread(layout, Math.floor(row / layout.copies), node, 1)
  )
    return false
  const { penalty } = layout.rules
  if (penalty === undefined) return true
  // To redirect a copy that the plan has moved already may be to redirect a repair.
  const isRepair = !wasOn(layout, Math.floor(row / layout.copies), from)
  return penalty(layout, { row, from, to: node, isRepair }) === 0
}

/**
 * Whether the copy's load may go to the node. That is a handover if the node has a copy of the shard already, and
 * otherwise a move or an addition.
 */
export const mayStep = (layout: Layout, row: number, node: number, isRepair: boolean): boolean => {
  const heir = copyOn(layout, row, node)
  if (heir >= 0) return row % layout.copies === 0 && heir !== row && mayLead(layout, heir)
  return isRepair ? mayHold(layout, row, node) : mayBalance(layout, row, node)
}

/** The row of the same shard's copy on the node, or -1. */
export const copyOn = ({ copies, home }: Layout, row: number, node: number): number => {
  const first = row - (row % copies)
  for (let other = first; other < first + copies; other++) if (home[other] === node) return other
  return -1
}

/** What the caller has against repairing the copy by a move to the node, or with -1 by dropping it. A handover is free. */
export const repairPenalty = (layout: Layout, row: number, to: number): number =>
  layout.rules.penalty === undefined || (to >= 0 && copyOn(layout, row, to) >= 0)
    ? 0
    : layout.rules.penalty(layout, { row, from: layout.home[row]!, to, isRepair: true })

/** Whether the copy may take the lead: its node is open, and neither it nor the leader's node goes over a limit. */
export const mayLead = (layout: Layout, row: number): boolean => {
  const { copies, dimensions, follow, home, lead, load, rules } = layout
  const from = home[row - (row % copies)]!
  const to = home[row]!
  if (!admits(layout, Math.floor(row / copies), to)) return false
  const first = Math.floor(row / copies) * dimensions
  for (let d = 0; rules.limits !== undefined && d < dimensions; d++) {
    const extra = lead[first + d]! - follow[first + d]!
    const gainer = extra > 0 ? to : from
    const index = gainer * dimensions + d
    if (extra !== 0 && gainer >= 0 && load[index]! + Math.abs(extra) > rules.limits[index]!) return false
  }
  return true
}

/** Whether this is the leading copy of a pinned shard, and where it belongs. */
export const isAtPin = ({ copies, home, rules }: Layout, row: number): boolean =>
  row % copies === 0 && rules.pins.get(row / copies) === home[row]

/**
 * Whether the copy may move to the node: an open one without a copy of the shard, with room, that suits its tenant, in
 * a domain that spreads no worse.
 */
export const mayHold = (layout: Layout, row: number, node: number): boolean =>
  obeysRules(layout, row, node, true) && repairPenalty(layout, row, node) < Infinity

/** Whether the node may be given a copy of the shard, or its leadership, as far as the node's own state decides. */
export const admits = ({ open, rules }: Layout, shard: number, node: number): boolean =>
  open[node] === 1 && (rules.avoids === undefined || !rules.avoids(shard, node))

/** Whether a repair could leave the copy on the node, or bring it there, once all other copies have made way. */
export const mayEverHold = (layout: Layout, row: number, node: number): boolean => {
  const shard = Math.floor(row / layout.copies)
  if (!suitsTenant(layout, shard, node)) return false
  if (layout.home[row] === node) return layout.open[node] === 1
  return admits(layout, shard, node) && repairPenalty(layout, row, node) < Infinity
}

/**
 * Whether any follower may lead the shard for a while. A pin names the only leader, and under limits the search has
 * kept no room for the extra load of another leader.
 */
export const mayHaveStandIn = ({ follow, lead, rules }: Layout, shard: number): boolean =>
  !rules.pins.has(shard) && (rules.limits === undefined || lead === follow)

const obeysRules = (layout: Layout, row: number, node: number, isRepair = false): boolean => {
  if (layout.home[row] === node || !admits(layout, Math.floor(row / layout.copies), node)) return false
  const { levels, limits } = layout.rules
  if (limits !== undefined && exceeds(layout, limits, row, node)) return false
  if (!tenantAllows(layout, row, node, isRepair)) return false
  if (layout.copies === 1) return true
  if (copyOn(layout, row, node) >= 0) return false
  for (const level of levels) if (!spreadsNoWorse(layout, level, row, node)) return false
  return true
}

const exceeds = (layout: Layout, limits: Float64Array, row: number, node: number): boolean => {
  const { copies, dimensions, follow, lead, load, rules } = layout
  const loads = row % copies === 0 ? lead : follow
  const first = Math.floor(row / copies) * dimensions
  for (let d = 0; d < dimensions; d++) {
    const index = node * dimensions + d
    const added = loads[first + d]!
    if (load[index]! + added > limits[index]! && (added > 0 || rules.isAmount?.[d] === true)) return true
  }
  return false
}

const spreadsNoWorse = (layout: Layout, level: DomainLevel, row: number, node: number): boolean => {
  if (!isCrowded(layout, level, row, node)) return true
  const here = layout.home[row]!
  return here >= 0 && companions(layout, level, row, node) <= companions(layout, level, row, here)
}

/** The shard's other copies in the node's domain. */
export const companions = (layout: Layout, { domainOf }: DomainLevel, row: number, node: number): number => {
  const { copies, home } = layout
  const first = row - (row % copies)
  let count = 0
  for (let other = first; other < first + copies; other++) {
    if (other !== row && home[other]! >= 0 && domainOf[home[other]!] === domainOf[node]) count++
  }
  return count
}
