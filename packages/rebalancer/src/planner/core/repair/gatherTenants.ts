/**
 * Chooses the node on which a scattered tenant with `nodesMax: 1` gathers.
 *
 * Once the tenant is on one node, none of its shards may leave alone, so balancing cannot correct the choice. Suppose
 * that it has two shards on the small node n1, and one on the large node n2. If n1 cannot hold all three, the tenant
 * would stay scattered there for good. So it goes to a node that can, and only among those to where most of it is.
 *
 * The choice ignores all load that can make way. So it stays the same from one plan to the next.
 */
import { firstLoadOf, type Layout } from "../model/layout.ts"
import { mayEverHold } from "../model/rules.ts"

/** Returns the layout with `gathersAt` in its rules. Both share their placement. */
export const withGatherings = (layout: Layout): Layout => {
  const { copies, rules } = layout
  const { tenants } = rules
  if (tenants?.nodesMax.includes(1) !== true || rules.onlyEmpties === true) return layout
  const rowsOf = Array.from(tenants.nodesMax, (): Array<number> => [])
  for (const [shard, tenant] of tenants.ofShard.entries())
    if (tenants.nodesMax[tenant] === 1) rowsOf[tenant]!.push(shard * copies)
  const pinned = Map.groupBy(rules.pins, ([, node]) => node)
  const pinnedRows = (node: number) => (pinned.get(node) ?? []).map(([shard]) => shard * copies)
  const gathersAt = Int32Array.from(rowsOf, (rows) => bestNode(layout, rows, pinnedRows))
  return { ...layout, rules: { ...rules, tenants: { ...tenants, gathersAt } } }
}

/** -1 if the tenant is together or has a pin, or if no node can hold it. */
const bestNode = (
  layout: Layout,
  rows: ReadonlyArray<number>,
  pinnedRows: (node: number) => ReadonlyArray<number>
): number => {
  const { closing, copies, dimensions, home, lead, nodes, perShare, rules } = layout
  const byNode = Map.groupBy(rows, (row) => home[row]!)
  const counts = [...byNode].flatMap(([node, { length }]) => (closing[node] === 0 ? length : []))
  if (counts.length < 2 || rows.some((row) => rules.pins.has(row / copies))) return -1
  const loadOf = (all: ReadonlyArray<number>, d: number) =>
    all.reduce((sum, row) => sum + lead[firstLoadOf(layout, row) + d]!, 0)
  const total = Array.from({ length: dimensions }, (_, d) => loadOf(rows, d))
  let best = { node: -1, ratio: Infinity, count: 0 }
  for (let node = 0; node < nodes; node++) {
    const count = byNode.get(node)?.length ?? 0
    // The tenant must not spread further on its way, so a new node has to replace one that has a single shard.
    if (count === 0 && !counts.includes(1)) continue
    const ratios = total.map((own, d) => {
      const load = own + loadOf(pinnedRows(node), d)
      return load > (rules.limits?.[node * dimensions + d] ?? Infinity)
        ? Infinity
        : load * perShare[node * dimensions + d]!
    })
    // Up to its fair share, one node is as good as another.
    const ratio = Math.max(1, ...ratios)
    const isBetter = ratio < best.ratio || (ratio === best.ratio && ratio < Infinity && count > best.count)
    if (isBetter && rows.every((row) => mayEverHold(layout, row, node))) best = { node, ratio, count }
  }
  return best.node
}
