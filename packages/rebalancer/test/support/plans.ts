/** Small clusters for the planner, and what a plan makes of them. */
import type { ExplainedPlan } from "../../src/planner/core/model/plan.ts"
import type { PlannerSettings } from "../../src/planner/core/model/settings.ts"
import { type ClusterSnapshot, makeSnapshot, type SnapshotInput } from "../../src/planner/core/model/snapshot.ts"
import { planShards } from "../../src/planner/core/planShards.ts"

/** Shards of these loads by node, in one dimension: `{ a: [900, 10], b: [100] }`. */
export const clusterOf = (
  loads: Readonly<Record<string, ReadonlyArray<number>>>,
  nodes: Readonly<Record<string, Partial<SnapshotInput["nodes"][number]>>> = {}
): ClusterSnapshot =>
  makeSnapshot({
    dimensions: ["ops"],
    nodes: Object.keys(loads).map((id) => Object.assign({ id }, nodes[id])),
    shards: Object.entries(loads).flatMap(([id, shards]) => shards.map((load) => ({ replicas: [id], load: [load] })))
  })

/** The snapshot once every move of the plan is done. */
export const afterPlan = (snapshot: ClusterSnapshot, { moves }: Pick<ExplainedPlan, "moves">): ClusterSnapshot => {
  const { copies } = snapshot.shards
  const replicas = snapshot.shards.replicas.slice()
  const indexOf = (id: string | undefined): number => snapshot.nodes.findIndex((node) => node.id === id)
  for (const { from, kind, shard, to } of moves) {
    const row = replicas.subarray(shard * copies, (shard + 1) * copies)
    const giver = from === undefined ? row.indexOf(-1) : row.indexOf(indexOf(from))
    const taker = row.indexOf(indexOf(to))
    if (giver < 0 || (kind === "leader") !== taker >= 0)
      throw new Error(`shard ${shard}: ${from} -> ${to} (${kind}) does not fit`)
    if (kind === "leader") row[taker] = indexOf(from)
    row[giver] = indexOf(to)
  }
  return { ...snapshot, shards: { ...snapshot.shards, replicas } }
}

/** Load of each node in one dimension, in the order of the nodes. */
export const loadsOf = ({ dimensions, nodes, shards }: ClusterSnapshot, d = 0): ReadonlyArray<number> => {
  const loads = nodes.map(() => 0)
  for (const [row, node] of shards.replicas.entries()) {
    const source = row % shards.copies === 0 ? shards.load : (shards.followerLoad ?? shards.load)
    if (node >= 0)
      loads[node] = (loads[node] ?? 0) + (source[Math.floor(row / shards.copies) * dimensions.length + d] ?? 0)
  }
  return loads
}

/**
 * Plans round after round, each carried out before the next, until nothing moves; returns all moves and where they
 * lead.
 */
export const settle = (
  start: ClusterSnapshot,
  plan: (snapshot: ClusterSnapshot) => ExplainedPlan = planUnlimited
): { readonly snapshot: ClusterSnapshot; readonly plans: ReadonlyArray<ExplainedPlan> } => {
  const plans: Array<ExplainedPlan> = []
  let snapshot = start
  for (let round = 0; round < 50; round++) {
    const next = plan(snapshot)
    plans.push(next)
    if (next.moves.length === 0) return { snapshot, plans }
    snapshot = afterPlan(snapshot, next)
  }
  throw new Error("still moving after 50 rounds")
}

/** Plans without a limit on moves. */
export const planUnlimited = (snapshot: ClusterSnapshot, settings: Partial<PlannerSettings> = {}): ExplainedPlan =>
  planShards(snapshot, { maxMoves: 1e6, ...settings })

/** `count` times the same number. */
export const times = (count: number, load: number): ReadonlyArray<number> => Array.from({ length: count }, () => load)
