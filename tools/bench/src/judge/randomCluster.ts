/** Small clusters in which options meet: each is drawn independently of the others. */
import type { NodeCondition, SnapshotNode, Tenant } from "@coterie/rebalancer"
import { seededRandom } from "@coterie/tools-wan/hub/seededRandom"

import { at, type Case, fairShare, type Shard } from "./Cluster.ts"

/** How often a cluster has each option. Sizes and penalties are rarer, because they leave only the rules to judge. */
export const optionChances = {
  replicas: 0.5,
  domains: 0.4,
  capacities: 0.4,
  limits: 0.5,
  dimensions: 0.4,
  followerLoads: 0.4,
  sizes: 0.15,
  tenants: 0.4,
  spread: 0.25,
  pins: 0.3,
  penalties: 0.15,
  conditions: 0.5
}

export type Option = keyof typeof optionChances

const conditions: ReadonlyArray<NodeCondition> = ["draining", "draining", "dead", "removed", "suspect", "joining"]

/** The same seed gives the same cluster on every machine, until a draw is added. So tests store their clusters. */
export const randomCluster = (seed: number): Case & { readonly options: ReadonlyArray<Option> } => {
  const random = seededRandom(Math.imul(seed, 0x9e3779b1))
  const between = (least: number, most: number) => least + Math.floor(random() * (most - least + 1))
  const pick = <A>(list: ReadonlyArray<A>) => at(list, between(0, list.length - 1))
  const options = Object.entries(optionChances).flatMap(([name, chance]) => (random() < chance ? [name as Option] : []))
  const has = (option: Option) => options.includes(option)

  const dimensions = has("dimensions") ? ["cpu", "bytes"] : ["cpu"]
  const zones = between(2, 4)
  const hasRacks = random() < 0.3
  const nodeCount = between(6, 10)
  const unusual = has("conditions") ? [between(0, nodeCount - 1), between(0, 2 * nodeCount)] : []
  const nodes = Array.from({ length: nodeCount }, (_, index): SnapshotNode => ({
    id: `n${index}`,
    condition: unusual.includes(index) ? pick(conditions) : "active",
    ...(has("domains") && { domains: [`z${index % zones}`, ...(hasRacks ? [`r${between(0, 1)}`] : [])] }),
    ...(has("capacities") && { capacity: dimensions.map(() => pick([1, 1, 1.5, 2, 3])) }),
    ...(has("tenants") && { attributes: random() < 0.55 ? ["ssd"] : [] })
  }))

  const skew = pick([1, 2, 3, 5])
  const startSkew = pick([1, 1.5, 2.5])
  const usualCount = between(1, 3)
  const shards = Array.from({ length: between(30, 50) }, (): Shard => {
    const wanted = has("replicas") ? pick([usualCount, usualCount, between(1, 3)]) : 1
    const count = has("replicas") && random() < 0.1 ? wanted + pick([-1, 1]) : wanted
    const replicas = new Set<string>()
    while (replicas.size < count) replicas.add(`n${Math.floor(random() ** startSkew * nodeCount)}`)
    const load = dimensions.map(() => 1 + Math.floor(99 * random() ** skew))
    return {
      replicas: [...replicas],
      load,
      ...(has("replicas") && { wanted }),
      ...(has("followerLoads") && { followerLoad: load.map((one) => Math.ceil(one * pick([0.1, 0.3, 0.7]))) }),
      ...(has("sizes") && { size: 1 + Math.floor(999 * random() ** 3) }),
      ...(has("penalties") && {
        penalties: Object.fromEntries(nodes.map(({ id }) => [id, pick([0, 0, 0, 0, 0, 1, 2, Infinity])]))
      })
    }
  })

  const tenantOf = (first: number): Tenant => {
    const some = (count: number) => Array.from({ length: count }, (_, index) => first + index)
    return pick<Tenant>([
      { shards: some(between(3, 15)), requires: ["ssd"], spread: has("spread") },
      { shards: some(between(3, 10)), forbids: ["ssd"] },
      { shards: some(between(2, 5)), perNodeMax: has("replicas") ? 3 : 1 },
      { shards: some(between(2, 5)), nodesMax: has("replicas") ? between(3, 4) : between(1, 2) }
    ])
  }
  const tenants = has("tenants") ? [0, 15].slice(0, between(1, 2)).map(tenantOf) : []
  const topic = [...shards.keys()].slice(15 * tenants.length, 15 * tenants.length + 18)
  if (has("spread")) tenants.push({ shards: topic, spread: true })
  const active = nodes.filter(({ condition }) => condition === "active")
  const pinned = has("pins") ? new Set([0, 1, 2].map(() => between(0, shards.length - 1))) : []
  const pins = Array.from(pinned, (shard) => ({ shard, node: pick(active).id }))

  const cluster = { dimensions, nodes, shards, pins, tenants }
  const drawn = { cluster, options, movesPerNode: seed % 4 === 0 ? 2 : 256 }
  if (!has("limits")) return drawn
  const headroom = pick([1.15, 1.15, 1.2, 1.3, 1.5])
  const limitOf = ({ id }: SnapshotNode) => dimensions.map((_, d) => Math.ceil(headroom * fairShare(cluster, id, d)))
  return {
    ...drawn,
    cluster: { ...cluster, nodes: nodes.map((node) => Object.assign({}, node, { limit: limitOf(node) })) }
  }
}
