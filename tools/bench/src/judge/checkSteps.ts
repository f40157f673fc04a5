/** Carries a plan out as the guide says, and checks each drop, move, handover and addition against the manual. */
import type { ExplainedPlan, PlannedShardMove, ShardDrop } from "@coterie/rebalancer"

import {
  activeIn,
  after,
  at,
  brokenRules,
  type Cluster,
  costOn,
  crowdingOf,
  exceedsTenantLimit,
  fairShare,
  faultsOf,
  fullness,
  isBeyondSpread,
  isOverLimit,
  nodeOf,
  objectionTo,
  pinOf,
  sum,
  tenantPins,
  wantedOf
} from "./Cluster.ts"

/** Reports a sentence of the manual that does not hold. */
export type Demand = (holds: boolean, otherwise: string) => void

export interface Limits {
  readonly maxMoves: number
  readonly movesPerNode: number
}

/** Returns the cluster after the plan. */
export const checkSteps = (start: Cluster, plan: ExplainedPlan, limits: Limits, demand: Demand): Cluster => {
  const { drops = [], moves } = plan
  let cluster = start
  for (const drop of drops) {
    checkDrop(cluster, drop, demand)
    const dropsLeader = at(cluster.shards, drop.shard).replicas[0] === drop.node
    demand(!dropsLeader || moves.every(({ shard }) => shard !== drop.shard), "a shard drops its leader, and moves")
    cluster = after(cluster, { shard: drop.shard, from: drop.node, to: undefined })
  }
  const trimmed = cluster
  demand(moves.length <= limits.maxMoves, "a plan has more moves than maxMoves")
  for (const wave of Map.groupBy(moves, (move) => move.wave).values()) {
    checkWave(cluster, wave, limits, demand)
    for (const move of wave) {
      checkMove(cluster, move, demand)
      // Which replica takes over from a dropped leader is left open, so the plan may have counted on other loads.
      if (drops.length === 0)
        demand(isTrueCause(trimmed, cluster, move, moves), `a move has the false cause ${move.cause}`)
      cluster = after(cluster, move)
    }
  }
  const isSpread = start.shards.every(({ replicas }, shard) => !replicas.some((id) => isBeyondSpread(start, shard, id)))
  if (drops.length === 0 && brokenRules(start).length === 0 && isSpread) checkBalancing(start, cluster, plan, demand)
  return cluster
}

const health = ["removed dead", "suspect", "joining", "draining", "active"]

const checkDrop = (cluster: Cluster, { node, shard }: ShardDrop, demand: Demand): void => {
  const { replicas, wanted = Infinity } = at(cluster.shards, shard)
  const healthOf = (id: string) => health.findIndex((names) => names.includes(nodeOf(cluster, id).condition))
  demand(replicas.includes(node) && replicas.length > wanted, "a drop takes a replica that is no surplus")
  demand(
    replicas.some((id) => id !== node && healthOf(id) >= healthOf(node)),
    "a drop takes the healthiest replica"
  )
}

const checkWave = (cluster: Cluster, moves: ReadonlyArray<PlannedShardMove>, limits: Limits, demand: Demand): void => {
  demand(new Set(moves.map(({ shard }) => shard)).size === moves.length, "a shard moves twice in a wave")
  demand(
    !moves.some((move) => exceedsTenantLimit(cluster, move)),
    "a tenant exceeds a limit if only one move of a wave succeeds"
  )
  const done = moves.reduce(after, cluster)
  for (const { condition, id, limit = [] } of cluster.nodes) {
    // Handovers have turns of their own, and a node that is gone sends nothing.
    for (const ofKind of Map.groupBy(moves, ({ kind }) => kind).values()) {
      const sent = ["dead", "removed"].includes(condition) ? 0 : ofKind.filter(({ from }) => from === id).length
      const taken = ofKind.filter(({ to }) => to === id).length
      demand(Math.max(sent, taken) <= limits.movesPerNode, "a wave exceeds movesPerNode")
    }
    for (const [d, most] of limit.entries()) {
      const before = cluster.shards.map((shard) => costOn(shard, id, d))
      const peak = before.map((cost, shard) => Math.max(cost, costOn(at(done.shards, shard), id, d)))
      demand(sum(peak) <= Math.max(most, sum(before)), "a wave takes a node over its limit while it runs")
    }
  }
}

const checkMove = (cluster: Cluster, move: PlannedShardMove, demand: Demand): void => {
  const { cause, from, kind, to } = move
  const shard = at(cluster.shards, move.shard)
  const { replicas } = shard
  const isPossible =
    kind === "leader"
      ? replicas[0] === from && replicas.indexOf(to) > 0
      : !replicas.includes(to) && (from === undefined ? replicas.length < wantedOf(shard) : replicas.includes(from))
  demand(isPossible, "a move is impossible at its turn")
  const objection = objectionTo(cluster, move, cause === "balance")
  demand(objection === undefined, `a ${kind} move for ${cause} is made although ${objection}`)
}

/** The cause must have held before the plan, or hold at the move's turn. */
const isTrueCause = (
  start: Cluster,
  now: Cluster,
  { cause, from, shard }: PlannedShardMove,
  all: ReadonlyArray<PlannedShardMove>
): boolean =>
  [start, now].some((cluster) => {
    if (from === undefined) return cause === "orphaned"
    // The pin may need another move of the shard too.
    if (cause === "pinned") return all.some((move) => move.shard === shard && move.to === pinOf(cluster, shard))
    if (cause === "tenant" && isBeyondSpread(cluster, shard, from)) return true
    if (cause === "tenant") return faultsOf(cluster, shard).includes("tenant") || tenantPins(cluster, shard).length > 0
    if (cause === "domain") return sum(crowdingOf(cluster, shard)) > 0
    if (cause === "limit") return isOverLimit(cluster, from)
    return cause === "balance" || cause === nodeOf(cluster, from).condition
  })

/** A plan for a cluster that keeps all rules only balances. */
const checkBalancing = (start: Cluster, end: Cluster, { balance, moves }: ExplainedPlan, demand: Demand): void => {
  const ids = activeIn(start).map(({ id }) => id)
  const ratios = ids.map((id) => fullness(start, id))
  demand(brokenRules(end).length === 0, "balancing breaks a rule")
  demand(moves.length === 0 || ratios.some((ratio) => ratio > 1.1 || ratio < 0.8), "balancing starts too early")
  for (const [key, cluster] of [["before", start] as const, ["after", end] as const]) {
    const most = Math.max(...ids.map((id) => fullness(cluster, id)))
    demand(Math.abs(Math.max(...balance.map((one) => one[key])) - most) < 1e-6, `balance.${key} is false`)
  }
  // A move gains at most the load that it takes away.
  const dataShare = sum(start.shards.map(({ replicas, size = 0 }) => size * replicas.length)) / ids.length
  const copies = moves.filter(({ kind }) => kind === "replica")
  const copied = sum(copies.map(({ shard }) => at(start.shards, shard).size ?? 0))
  const gains = copies.map(({ from = "", shard }) =>
    Math.max(...at(start.shards, shard).load.map((load, d) => load / fairShare(start, from, d)))
  )
  demand(copied === 0 || sum(gains) >= (0.1 * copied) / dataShare, "moves for balance are not worth their data")
}
