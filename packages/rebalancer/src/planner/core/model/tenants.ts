/** Checks whether a node meets the requirements of a shard's tenant. */
import { takersIn } from "./backoff.ts"
import type { Layout, Tenants } from "./layoutModel.ts"
import {
  accepts,
  capacitiesIn,
  type ClusterSnapshot,
  copiesWantedBy,
  type SnapshotNode,
  type Tenant
} from "./snapshot.ts"

export type { Tenants } from "./layoutModel.ts"

/** Indexes the tenants; undefined when there are none. */
export const makeTenants = (snapshot: ClusterSnapshot): Tenants | undefined => {
  const { nodes, pins = [], shards, tenants = [] } = snapshot
  if (tenants.length === 0) return undefined
  const ofShard = new Int32Array(shards.count).fill(-1)
  for (const [index, tenant] of tenants.entries()) for (const shard of tenant.shards) ofShard[shard] = index
  const isPinned = new Uint8Array(tenants.length * nodes.length)
  for (const { node: id, shard } of pins) {
    const tenant = tenants[ofShard[shard]!]
    const node = tenant ? nodes.findIndex((one) => one.id === id && accepts(one.condition) && suits(tenant, one)) : -1
    if (node >= 0) isPinned[ofShard[shard]! * nodes.length + node] = 1
  }
  return {
    ofShard,
    isPinned,
    suits: Uint8Array.from(tenants.flatMap((tenant) => nodes.map((node) => (suits(tenant, node) ? 1 : 0)))),
    spreadMax: tenants.some(({ spread }) => spread === true) ? spreadMaxIn(snapshot) : undefined,
    perNodeMax: Float64Array.from(tenants, ({ perNodeMax }) => perNodeMax ?? Infinity),
    nodesMax: Float64Array.from(tenants, ({ nodesMax }) => nodesMax ?? Infinity)
  }
}

/** A node's share is its part of the capacity that the tenant may use, in the dimension in which that part is largest. */
const spreadMaxIn = (snapshot: ClusterSnapshot): Float64Array => {
  const { dimensions, nodes, shards, tenants = [] } = snapshot
  const takers = takersIn(snapshot)
  const capacities = dimensions.map((_, d) => capacitiesIn(nodes, d))
  const most = new Float64Array(tenants.length * nodes.length).fill(Infinity)
  for (const [index, tenant] of tenants.entries()) {
    if (tenant.spread !== true) continue
    const copies = tenant.shards.reduce((sum, shard) => sum + Math.max(1, copiesWantedBy(shards, shard)), 0)
    const usable = [...nodes.keys()].filter((node) => takers[node] === true && suits(tenant, nodes[node]!))
    const totals = capacities.map((own) => usable.reduce((sum, node) => sum + own[node]!, 0))
    for (const node of usable) {
      const share = copies * Math.max(...capacities.map((own, d) => own[node]! / totals[d]!))
      // A whole share must not be rounded up for the last bit of a division.
      most[index * nodes.length + node] = Math.ceil(share - 1e-9) + 1
    }
  }
  return most
}

/** Whether the node, with `added` more copies of the shard's tenant, has more than the tenant's `spread` allows. */
export const isBeyondSpread = (
  { nodes, rules: { tenants }, tenantCopies }: Layout,
  shard: number,
  node: number,
  added = 0
): boolean => {
  if (tenants?.spreadMax === undefined) return false
  const index = tenants.ofShard[shard]! * nodes + node
  return index >= 0 && tenantCopies[index]! + added > tenants.spreadMax[index]!
}

/** How many copies the nodes have beyond their tenants' `spread`. */
export const countBeyondSpread = ({ rules, tenantCopies }: Layout): number =>
  rules.tenants?.spreadMax?.reduce((sum, most, index) => sum + Math.max(0, tenantCopies[index]! - most), 0) ?? 0

/** Whether the number of copies that the tenant may have on the node is limited. */
export const hasSeats = ({ nodes, rules: { tenants } }: Layout, tenant: number, node: number): boolean =>
  Math.min(tenants!.perNodeMax[tenant]!, tenants!.spreadMax?.[tenant * nodes + node] ?? Infinity) < Infinity

const suits = ({ forbids = [], requires = [] }: Tenant, { attributes = [] }: SnapshotNode): boolean =>
  requires.every((name) => attributes.includes(name)) && !forbids.some((name) => attributes.includes(name))

/** Whether the node has the attributes that the shard's tenant asks for. */
export const suitsTenant = ({ nodes, rules: { tenants } }: Layout, shard: number, node: number): boolean => {
  const tenant = tenants?.ofShard[shard] ?? -1
  return tenant < 0 || tenants!.suits[tenant * nodes + node] === 1
}

/**
 * Whether the copy's tenant lets it be on the node, with all other copies where they are. A tenant on too many nodes
 * allows only those where it gathers. Those may be full, so a repair may use any node that spreads it no further.
 */
export const tenantAllows = (layout: Layout, row: number, node: number, isRepair = false): boolean => {
  const { copies, home, nodes, rules, tenantCopies } = layout
  const { tenants } = rules
  const tenant = tenants?.ofShard[Math.floor(row / copies)] ?? -1
  if (tenants === undefined || tenant < 0) return true
  const from = home[row]!
  const others = tenantCopies[tenant * nodes + node]! - (from === node ? 1 : 0)
  if (tenants.suits[tenant * nodes + node] !== 1 || others >= tenants.perNodeMax[tenant]!) return false
  if (tenants.nodesMax[tenant] === Infinity) return true
  const vacatesNode = from >= 0 && tenantCopies[tenant * nodes + from] === 1 && layout.closing[from] === 0
  const addsNoNode = others > 0 || from === node || vacatesNode
  if (isRepair && addsNoNode) return true
  const target = tenants.gathersAt?.[tenant] ?? -1
  if (target < 0) return nodesAhead(layout, tenant, { row, node, others }) < tenants.nodesMax[tenant]!
  return node === target && addsNoNode
}

/**
 * Nodes that hold more of the tenant's other copies than this one. A tenant on too many nodes gathers at its pins, and
 * then where most of it is. A node that it must leave does not count.
 */
const nodesAhead = (
  { closing, home, nodes, rules, tenantCopies }: Layout,
  tenant: number,
  { node, others, row }: { readonly row: number; readonly node: number; readonly others: number }
): number => {
  const pinned = (one: number): number => rules.tenants!.isPinned?.[tenant * nodes + one] ?? 0
  let ahead = 0
  for (let rival = 0; rival < nodes; rival++) {
    if (rival === node || closing[rival] === 1 || rules.tenants!.suits[tenant * nodes + rival] === 0) continue
    const there = tenantCopies[tenant * nodes + rival]! - (home[row] === rival ? 1 : 0)
    const hasMore = there > others || (there === others && there > 0 && rival < node)
    if (pinned(rival) === pinned(node) ? hasMore : pinned(rival) === 1) ahead++
  }
  return ahead
}
