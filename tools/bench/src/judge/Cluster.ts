/** The judge's model of a cluster, and the rules of the manual in its terms. It shares no code with the planner. */
import type { SnapshotInput, SnapshotNode, Tenant } from "@coterie/rebalancer"

export interface Shard {
  /** The leader first. */
  readonly replicas: ReadonlyArray<string>
  readonly wanted?: number
  readonly load: ReadonlyArray<number>
  readonly followerLoad?: ReadonlyArray<number>
  readonly size?: number
  /** By node: the penalty for bringing a replica there. */
  readonly penalties?: Readonly<Record<string, number>>
}

export interface Cluster extends SnapshotInput {
  readonly nodes: ReadonlyArray<SnapshotNode>
  readonly shards: ReadonlyArray<Shard>
  readonly pins: ReadonlyArray<{ readonly shard: number; readonly node: string }>
  readonly tenants: ReadonlyArray<Tenant>
}

/** A cluster, and the setting to plan it with. */
export interface Case {
  readonly cluster: Cluster
  readonly movesPerNode: number
}

/** A handover if `to` has a replica, an addition without `from`, a drop without `to`, and otherwise a move. */
export interface Step {
  readonly shard: number
  readonly from: string | undefined
  readonly to: string | undefined
}

export const sum = (numbers: ReadonlyArray<number>): number => numbers.reduce((total, one) => total + one, 0)

export const at = <A>(list: ReadonlyArray<A> | undefined, index: number): A => list?.[index] as A

export const nodeOf = ({ nodes }: Cluster, id: string) => nodes.find((node) => node.id === id) as SnapshotNode

export const activeIn = ({ nodes }: Cluster) => nodes.filter(({ condition }) => condition === "active")

export const isLeaving = ({ condition }: SnapshotNode) => ["draining", "dead", "removed"].includes(condition)

export const pinOf = ({ pins }: Cluster, shard: number) => pins.find((pin) => pin.shard === shard)?.node

export const tenantOf = ({ tenants }: Cluster, shard: number) => tenants.find(({ shards }) => shards.includes(shard))

export const penaltyOf = ({ shards }: Cluster, shard: number, to: string | undefined): number =>
  at(shards, shard).penalties?.[to ?? ""] ?? 0

export const wantedOf = ({ replicas, wanted }: Shard): number => wanted ?? replicas.length

export const after = (cluster: Cluster, { from, shard, to }: Step): Cluster => {
  const before = at(cluster.shards, shard).replicas
  let replicas: ReadonlyArray<string>
  if (to === undefined) replicas = before.filter((id) => id !== from)
  else if (before.includes(to)) replicas = [to, ...before.filter((id) => id !== to)]
  else replicas = from === undefined ? [...before, to] : before.map((id) => (id === from ? to : id))
  return { ...cluster, shards: cluster.shards.with(shard, { ...at(cluster.shards, shard), replicas }) }
}

/** What the shard costs the node. */
export const costOn = ({ followerLoad, load, replicas }: Shard, id: string, d: number): number =>
  replicas.includes(id) ? at(replicas[0] === id ? load : (followerLoad ?? load), d) : 0

export const loadOn = ({ shards }: Cluster, id: string, d: number) => sum(shards.map((shard) => costOn(shard, id, d)))

/** The node's part of the load that the active nodes will carry, once each shard has the replicas that it wants. */
export const fairShare = (cluster: Cluster, id: string, d: number): number => {
  const kept = cluster.nodes.filter((node) => node.condition !== "active" && !isLeaving(node))
  const total =
    sum(cluster.shards.map((one) => at(one.load, d) + (wantedOf(one) - 1) * at(one.followerLoad ?? one.load, d))) -
    sum(kept.map((node) => loadOn(cluster, node.id, d)))
  const capacityOf = (node: SnapshotNode) => node.capacity?.[d] ?? 1
  return (total * capacityOf(nodeOf(cluster, id))) / sum(activeIn(cluster).map(capacityOf))
}

/** The node's largest load, in fair shares. */
export const fullness = (cluster: Cluster, id: string): number =>
  Math.max(...cluster.dimensions.map((_, d) => loadOn(cluster, id, d) / fairShare(cluster, id, d)))

export const fullest = (cluster: Cluster) => Math.max(...activeIn(cluster).map(({ id }) => fullness(cluster, id)))

export const isOverLimit = (cluster: Cluster, id: string): boolean =>
  nodeOf(cluster, id).limit?.some((limit, d) => loadOn(cluster, id, d) > limit) ?? false

export const suits = (cluster: Cluster, shard: number, { attributes = [] }: SnapshotNode): boolean => {
  const { forbids = [], requires = [] } = tenantOf(cluster, shard) ?? {}
  return requires.every((one) => attributes.includes(one)) && !forbids.some((one) => attributes.includes(one))
}

/** By how many replicas and nodes the shard's tenant exceeds `perNodeMax` and `nodesMax`, on the nodes that count. */
export const tenantExcess = (
  cluster: Cluster,
  shard: number,
  isCounted: (node: SnapshotNode) => boolean = () => true
): number => {
  const { nodesMax = Infinity, perNodeMax = Infinity, shards = [] } = tenantOf(cluster, shard) ?? {}
  const ids = shards
    .flatMap((one) => at(cluster.shards, one).replicas)
    .filter((id) => !isLeaving(nodeOf(cluster, id)) && isCounted(nodeOf(cluster, id)))
  const counts = Array.from(Map.groupBy(ids, (id) => id).values(), ({ length }) => length)
  return Math.max(0, counts.length - nodesMax) + sum(counts.map((count) => Math.max(0, count - perNodeMax)))
}

/** The most replicas of the shard's tenant that balancing may leave on the node. */
export const spreadMax = (cluster: Cluster, shard: number, node: SnapshotNode): number => {
  const tenant = tenantOf(cluster, shard)
  const usable = activeIn(cluster).filter((one) => suits(cluster, shard, one))
  if (tenant?.spread !== true || !usable.includes(node)) return Infinity
  const parts = cluster.dimensions.map(
    (_, d) => (node.capacity?.[d] ?? 1) / sum(usable.map((one) => one.capacity?.[d] ?? 1))
  )
  return Math.ceil(Math.max(...parts) * sum(tenant.shards.map((one) => wantedOf(at(cluster.shards, one)))) - 1e-9) + 1
}

/** Whether the node has more than that. */
export const isBeyondSpread = (cluster: Cluster, shard: number, id: string): boolean =>
  (tenantOf(cluster, shard)?.shards ?? []).filter((one) => at(cluster.shards, one).replicas.includes(id)).length >
  spreadMax(cluster, shard, nodeOf(cluster, id))

/** The pins of the shard's tenant, if it has `nodesMax`. It follows them, and is on one more node meanwhile. */
export const tenantPins = (cluster: Cluster, shard: number): ReadonlyArray<string> => {
  const { nodesMax, shards = [] } = tenantOf(cluster, shard) ?? {}
  return nodesMax === undefined ? [] : shards.flatMap((one) => pinOf(cluster, one) ?? [])
}

/** For each level of failure domains, the nodes of each domain. */
export const levelsOf = ({ nodes }: Cluster): ReadonlyArray<ReadonlyArray<ReadonlyArray<SnapshotNode>>> =>
  (nodes[0]?.domains ?? []).map((_, level) =>
    Array.from(Map.groupBy(nodes, ({ domains = [] }) => domains.slice(0, level + 1).join("/")).values())
  )

export type Level = ReturnType<typeof levelsOf>[number]

/** The fewest replicas in one domain with which the active nodes can hold the shard. */
export const perDomainMax = (level: Level, wanted: number): number => {
  const sizes = level.map((domain) => domain.filter(({ condition }) => condition === "active").length)
  let most = 1
  while (sum(sizes.map((size) => Math.min(size, most))) < Math.min(wanted, sum(sizes))) most++
  return most
}

/** The shard's replicas in each domain. */
const spreadOf = (level: Level, { replicas }: Shard): ReadonlyArray<number> =>
  level.map((domain) => domain.filter(({ id }) => replicas.includes(id)).length)

/** For each level, the replicas that a domain has too many. */
export const crowdingOf = (cluster: Cluster, index: number): ReadonlyArray<number> => {
  const shard = at(cluster.shards, index)
  return levelsOf(cluster).map((level) =>
    sum(spreadOf(level, shard).map((count) => Math.max(0, count - perDomainMax(level, wantedOf(shard)))))
  )
}

/** The rules that the shard breaks. */
export const faultsOf = (cluster: Cluster, index: number): ReadonlyArray<string> => {
  const shard = at(cluster.shards, index)
  const nodes = shard.replicas.map((id) => nodeOf(cluster, id))
  const faults = {
    count: nodes.length !== wantedOf(shard),
    leaving: nodes.some(isLeaving),
    pin: (pinOf(cluster, index) ?? shard.replicas[0]) !== shard.replicas[0],
    tenant: nodes.some((node) => !suits(cluster, index, node)) || tenantExcess(cluster, index) > 0,
    domain: sum(crowdingOf(cluster, index)) > 0
  }
  return Object.entries(faults).flatMap(([rule, isBroken]) => (isBroken ? [rule] : []))
}

/** The kinds of rules that the placement breaks. */
export const brokenRules = (cluster: Cluster): ReadonlyArray<string> => [
  ...new Set(cluster.shards.flatMap((_, shard) => faultsOf(cluster, shard))),
  ...(cluster.nodes.some(({ id }) => isOverLimit(cluster, id)) ? ["limit"] : [])
]

/** A tenant may be on more nodes while it follows a pin, or leaves a node that does not suit it. */
export const exceedsTenantLimit = (cluster: Cluster, step: Step & { readonly to: string }): boolean => {
  const { shard, to } = step
  const allowed = tenantPins(cluster, shard).includes(to) ? 1 : 0
  return [undefined, (node: SnapshotNode) => suits(cluster, shard, node)].every(
    (isCounted) =>
      tenantExcess(after(cluster, step), shard, isCounted) > tenantExcess(cluster, shard, isCounted) + allowed
  )
}

/** Why the manual forbids this move, handover or addition. Undefined if it does not. */
export const objectionTo = (cluster: Cluster, step: Step & { readonly to: string }, isForBalance: boolean) => {
  const { shard, to } = step
  const next = after(cluster, step)
  const isCopy = !at(cluster.shards, shard).replicas.includes(to)
  const pin = pinOf(cluster, shard)
  const isAtPin = pin !== undefined && pin === at(cluster.shards, shard).replicas[0]
  const domainsIn = ({ shards }: Cluster, level: Level) => spreadOf(level, at(shards, shard)).filter(Boolean).length
  const objections = {
    "its target is not active": nodeOf(cluster, to).condition !== "active",
    "it takes a node over its limit": cluster.nodes.some(({ id, limit = [] }) =>
      limit.some((most, d) => loadOn(next, id, d) > Math.max(most, loadOn(cluster, id, d)))
    ),
    "its target does not suit the tenant": isCopy && !suits(cluster, shard, nodeOf(cluster, to)),
    "it exceeds a limit of the tenant": exceedsTenantLimit(cluster, step),
    "it crowds a failure domain": crowdingOf(next, shard).some(
      (count, level) => count > at(crowdingOf(cluster, shard), level)
    ),
    "its penalty forbids it": isCopy && penaltyOf(cluster, shard, to) > (isForBalance ? 0 : Number.MAX_VALUE),
    "it takes a leader from its pin":
      isAtPin &&
      pin !== at(next.shards, shard).replicas[0] &&
      !isLeaving(nodeOf(cluster, pin)) &&
      !faultsOf(cluster, shard).includes("tenant"),
    "it exceeds the tenant's spread": isForBalance && isCopy && isBeyondSpread(next, shard, to),
    "it balances a pinned shard": isForBalance && pin !== undefined,
    "it costs the shard a failure domain":
      isForBalance && levelsOf(cluster).some((level) => domainsIn(next, level) < domainsIn(cluster, level))
  }
  return Object.entries(objections).find(([, holds]) => holds)?.[0]
}

/** The moves and handovers that would take this shard's load off the node. Without a node, the additions. */
export const stepsOff = (cluster: Cluster, shard: number, from: string | undefined) => {
  const { replicas } = at(cluster.shards, shard)
  if (from !== undefined && !replicas.includes(from)) return []
  return activeIn(cluster)
    .filter(({ id }) => id !== from && (!replicas.includes(id) || replicas[0] === from))
    .map(({ id }) => ({ shard, from, to: id }))
}
