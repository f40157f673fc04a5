/** Finds the constraints that a placement does not meet. */
import { isReadable, type Layout, missingCopies } from "./layout.ts"
import type { ExplainedPlan } from "./plan.ts"
import { isCrowded } from "./rules.ts"
import { type ClusterSnapshot, nameOf } from "./snapshot.ts"
import { countBeyondSpread, tenantAllows } from "./tenants.ts"

/** Copies that must leave their node, and shards without an owner or with too few copies, that found no home. */
export const findStranded = (layout: Layout, snapshot: ClusterSnapshot): ExplainedPlan["stranded"] => {
  const { closing, copies, home } = layout
  const stranded: Array<ExplainedPlan["stranded"][number]> = []
  const add = (shard: number, node: number) =>
    stranded.push({ shard, ...nameOf(snapshot, shard), node: snapshot.nodes[node]?.id })
  for (let shard = 0; shard < layout.shards; shard++) {
    const needsOwner = home[shard * copies]! < 0 && layout.rules.leavesOrphans !== true
    if (needsOwner || missingCopies(layout, shard) > 0) add(shard, -1)
    for (let row = shard * copies; row < (shard + 1) * copies; row++) {
      const node = home[row]!
      if (node >= 0 && (closing[node] === 1 || !tenantAllows(layout, row, node))) add(shard, node)
    }
  }
  return stranded
}

/**
 * How many pins are not followed, and how many copies break a rule of their tenant or share a domain with too many
 * others.
 */
export const countMisplaced = (layout: Layout): number => {
  const { copies, home, rules } = layout
  let count = [...rules.pins].filter(([shard, node]) => home[shard * copies] !== node).length
  if (!rules.mayMisplace) return count
  for (const [row, node] of home.entries()) {
    if (node < 0) continue
    if (!tenantAllows(layout, row, node)) count++
    for (const level of rules.levels) if (isCrowded(layout, level, row, node)) count++
  }
  return count + countBeyondSpread(layout)
}

/** The load above limits, in fair shares. */
export const excessOf = ({ perShare, rules }: Layout, load: Layout["load"]): number =>
  rules.limits?.reduce((sum, limit, index) => sum + Math.max(0, load[index]! - limit) * perShare[index]!, 0) ?? 0

/** How much is left to repair: the copies that are missing or misplaced, and the fair shares above limits. */
export const amountUnmet = (layout: Layout): number => {
  let amount = countMisplaced(layout) + excessOf(layout, layout.load)
  for (let shard = 0; shard < layout.shards; shard++)
    amount += Math.max(missingCopies(layout, shard), layout.home[shard * layout.copies]! < 0 ? 1 : 0)
  return amount + layout.home.filter((node) => layout.closing[node] === 1).length
}

/** The first load above its limit, as an index into `load`; -1 for none. */
export const findOverLimit = ({ load, rules }: Layout): number =>
  rules.limits?.findIndex((limit, index) => load[index]! > limit) ?? -1

/** Names the first load that cannot be read. Undefined if all can. */
export const sayUnreadable = ({ dimensions, shards }: ClusterSnapshot): string | undefined => {
  for (const column of ["load", "followerLoad"] as const) {
    const index = shards[column]?.findIndex((load) => !isReadable(load)) ?? -1
    if (index < 0) continue
    const shard = Math.floor(index / dimensions.length)
    const dimension = dimensions[index % dimensions.length]
    return `the ${column} of shard ${shards.names?.[shard] ?? shard} is ${shards[column]![index]} in ${dimension}, so balancing skips its nodes`
  }
  return undefined
}

/** Names the nodes that stay over their limits. Undefined if there are none. */
export const sayOverLimit = ({ load, rules }: Layout, { dimensions, nodes }: ClusterSnapshot): string | undefined => {
  const isOver = (node: number, d: number) =>
    load[node * dimensions.length + d]! > rules.limits![node * dimensions.length + d]!
  const over = rules.limits ? [...nodes.keys()].filter((node) => dimensions.some((_, d) => isOver(node, d))) : []
  const ids =
    over
      .slice(0, 10)
      .map((node) => nodes[node]!.id)
      .join(", ") + (over.length > 10 ? ` and ${over.length - 10} more` : "")
  if (over.length > 1) return `${ids} are over their limits, and none of their shards can move`
  const dimension = over.length > 0 ? dimensions.find((_, d) => isOver(over[0]!, d)) : undefined
  return dimension === undefined
    ? undefined
    : `${ids} is over its limit of ${dimension}, and none of its shards can move`
}

/** Says what keeps a cluster without moves from being balanced, apart from hot nodes. Undefined if nothing does. */
export const sayUnmet = (
  layout: Layout,
  snapshot: ClusterSnapshot,
  [stranded]: ExplainedPlan["stranded"]
): string | undefined => {
  const { copies, home, rules } = layout
  const named = (shard: number): string => `shard ${snapshot.shards.names?.[shard] ?? shard}`
  const idOf = (node: number): string | undefined => snapshot.nodes[node]?.id
  if (stranded !== undefined) {
    const replica = stranded.node === undefined ? "a missing replica" : `the replica on ${stranded.node}`
    return `no node can take ${replica} of ${named(stranded.shard)}`
  }
  if (findOverLimit(layout) >= 0) return sayOverLimit(layout, snapshot)
  for (const [shard, node] of rules.pins)
    if (home[shard * copies] !== node) return `${named(shard)} is pinned to ${idOf(node)}, which cannot take it`
  for (const level of rules.levels) {
    const row = home.findIndex((node, copy) => node >= 0 && isCrowded(layout, level, copy, node))
    if (row >= 0)
      return `replicas of ${named(Math.floor(row / copies))} share a failure domain, and no other domain can take one`
  }
  return undefined
}
