/**
 * Asks HiGHS for a placement that keeps every rule. The solver chooses only the end state, so it may find one that no
 * series of legal steps reaches. That counts against the planner too.
 *
 * `x_S_N` is 1 if shard S has a replica on node N, and `l_S_N` if that replica leads.
 */
import loadHighs, { type Highs } from "highs"

import {
  activeIn,
  at,
  brokenRules,
  type Cluster,
  fairShare,
  faultsOf,
  isLeaving,
  isOverLimit,
  levelsOf,
  penaltyOf,
  perDomainMax,
  pinOf,
  spreadMax,
  suits,
  sum,
  wantedOf
} from "./Cluster.ts"

// The package's declarations describe its CommonJS form, in which the loader is one level deeper.
const highs = await (loadHighs as unknown as () => Promise<Highs>)()

/** A number of branches ends the search at the same point on every machine, which a time would not. */
const branchesMax = 300

/** A placement in which no active node is above `ratioMax` fair shares, or why there is none. */
export const solve = (cluster: Cluster, ratioMax = Infinity): Cluster | "impossible" | "undecided" => {
  const { Status, placement } = minimize("0 x_0_n0", cluster, ratioMax)
  if (Status === "Infeasible") return "impossible"
  return Status === "Optimal" ? placement : "undecided"
}

/** Of those placements, the one with the least load on new nodes that the solver finds. Undefined if it finds none. */
export const solveMovingLeast = (cluster: Cluster, ratioMax: number): Cluster | undefined => {
  const terms = cluster.shards.flatMap(({ load, replicas }, shard) =>
    cluster.nodes.map(({ id }) => `${replicas.includes(id) ? 0 : sum(load)} x_${shard}_${id}`)
  )
  const { placement } = minimize(terms.join(" + "), cluster, ratioMax)
  const isFound = placement.shards.every(({ replicas }) => replicas.length > 0)
  return isFound && brokenRules(placement).length === 0 ? placement : undefined
}

const minimize = (objective: string, cluster: Cluster, ratioMax: number) => {
  const { nodes, shards } = cluster
  const rows = [...shardRows(cluster), ...tenantRows(cluster), ...loadRows(cluster, ratioMax)]
  const names = new Set(rows.join(" ").match(/\b[xlu]_\w+/g))
  const model = `Minimize\n ${objective}\nSubject To\n${rows.join("\n")}\nBinary\n${[...names].join("\n")}\nEnd`
  const solution = highs.solve(model, { mip_max_nodes: branchesMax })
  const columns: Readonly<Record<string, { readonly Index: number; readonly Primal?: number }>> = solution.Columns
  const isSet = (name: string) => (columns[name]?.Primal ?? 0) > 0.5
  const chosen = (kind: string, shard: number) =>
    nodes.map(({ id }) => id).filter((id) => isSet(`${kind}_${shard}_${id}`))
  const replicasOf = (shard: number) => [...new Set([...chosen("l", shard), ...chosen("x", shard)])]
  const placed = shards.map((shard, index) => Object.assign({}, shard, { replicas: replicasOf(index) }))
  return { Status: solution.Status, placement: { ...cluster, shards: placed } }
}

const total = (kind: string, shards: ReadonlyArray<number>, nodes: ReadonlyArray<{ readonly id: string }>): string =>
  shards.flatMap((shard) => nodes.map(({ id }) => `${kind}_${shard}_${id}`)).join(" + ")

function* shardRows(cluster: Cluster) {
  for (const [index, shard] of cluster.shards.entries()) {
    const faults = faultsOf(cluster, index)
    const pin = pinOf(cluster, index)
    yield `${total("x", [index], cluster.nodes)} = ${wantedOf(shard)}`
    yield `${total("l", [index], cluster.nodes)} = 1`
    if (pin !== undefined) yield `l_${index}_${pin} = 1`
    for (const level of levelsOf(cluster))
      for (const domain of level) yield `${total("x", [index], domain)} <= ${perDomainMax(level, wantedOf(shard))}`
    for (const node of cluster.nodes) {
      const holds = `x_${index}_${node.id}`
      const leads = `l_${index}_${node.id}`
      const isThere = shard.replicas.includes(node.id)
      const isActive = node.condition === "active"
      // Only a repair may pay a penalty, move a pinned shard, or take a replica from a suspect or joining node.
      const needsRepair = faults.length > 0 || shard.replicas.some((id) => isOverLimit(cluster, id))
      const mayArrive = isActive && penaltyOf(cluster, index, node.id) <= (needsRepair ? Number.MAX_VALUE : 0)
      const isBarred = isLeaving(node) || !suits(cluster, index, node) || (!isThere && !mayArrive)
      const mustStay = isThere && faults.length === 0 && !isOverLimit(cluster, node.id)
      yield `${leads} - ${holds} <= 0`
      if (isBarred) yield `${holds} = 0`
      else if (mustStay && (!isActive || pin !== undefined)) yield `${holds} = 1`
      if (isActive) continue
      if (shard.replicas[0] !== node.id) yield `${leads} = 0`
      else if (mustStay) yield `${leads} = 1`
    }
  }
}

function* tenantRows(cluster: Cluster) {
  const { nodes, tenants } = cluster
  for (const [index, { nodesMax, perNodeMax, shards }] of tenants.entries()) {
    for (const node of nodes) {
      const most = Math.min(perNodeMax ?? Infinity, spreadMax(cluster, at(shards, 0), node))
      if (most < Infinity) yield `${total("x", shards, [node])} <= ${most}`
    }
    if (nodesMax === undefined) continue
    yield `${total("u", [index], nodes)} <= ${nodesMax}`
    for (const shard of shards) for (const { id } of nodes) yield `x_${shard}_${id} - u_${index}_${id} <= 0`
  }
}

function* loadRows(cluster: Cluster, ratioMax: number) {
  for (const node of cluster.nodes) {
    for (const d of cluster.dimensions.keys()) {
      const share = activeIn(cluster).includes(node) ? ratioMax * fairShare(cluster, node.id, d) : Infinity
      const most = Math.min(node.limit?.[d] ?? Infinity, share)
      const terms = cluster.shards.map(({ followerLoad, load }, shard) => {
        const following = at(followerLoad ?? load, d)
        return `${following} x_${shard}_${node.id} + ${at(load, d) - following} l_${shard}_${node.id}`
      })
      // Loads are whole numbers.
      if (most < Infinity) yield `${terms.join(" + ")} <= ${Math.floor(most)}`
    }
  }
}
