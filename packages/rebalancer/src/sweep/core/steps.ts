/** Turns a plan into the steps that may start now, and tells the next plan about the steps in progress. */
import { waitingShards } from "../../planner/core/model/backoff.ts"
import type { Plan } from "../../planner/core/model/plan.ts"
import { type ClusterSnapshot, mustBeEmptied, nameOf, type PendingMove } from "../../planner/core/model/snapshot.ts"
import type { PlannedMove } from "./plannedMove.ts"
import { waitsForDrops } from "./waitsForDrops.ts"

interface ReplicaChange extends Pick<PlannedMove, "name" | "shard"> {
  readonly kind: "add" | "drop"
  readonly node: string
}

/** One call of the dispatcher. */
export type Step = PlannedMove | ReplicaChange

export const isMove = (step: Step): step is PlannedMove => "target" in step

export const isChange = (step: Step): step is ReplicaChange => !isMove(step)

/** Identifies the step's shard across sweeps. */
export const keyOf = ({ name, shard }: Step): number | string => name ?? shard

/** The node that gives something up. Undefined for an addition. */
const sourceOf = (step: Step): string | undefined =>
  isMove(step) ? step.source : step.kind === "drop" ? step.node : undefined

/** The node that gets something. Undefined for a drop. */
export const targetOf = (step: Step): string | undefined =>
  isMove(step) ? step.target : step.kind === "add" ? step.node : undefined

/** The steps that take something off a node that must be emptied. */
export const onlyEmptying = (steps: ReadonlyArray<Step>, { nodes }: ClusterSnapshot): ReadonlyArray<Step> => {
  const leaving = new Set<string | undefined>(
    nodes.flatMap(({ condition, id }) => (mustBeEmptied(condition) ? [id] : []))
  )
  return steps.filter((step) => leaving.has(sourceOf(step)))
}

/** Steps of earlier sweeps with their shards' present ids, which shift when shards are created or deleted. */
export const renumber = (steps: ReadonlyArray<Step>, { shards }: ClusterSnapshot): ReadonlyArray<Step> => {
  let ids: ReadonlyMap<string, number> | undefined
  return steps.flatMap((step) => {
    if (step.name === undefined || step.name === shards.names?.[step.shard])
      return step.shard < shards.count ? [step] : []
    ids ??= new Map(shards.names?.map((name, id) => [name, id]))
    const shard = ids.get(step.name)
    return shard === undefined ? [] : [{ ...step, shard }]
  })
}

/** The snapshot's pending moves and the running steps. A move that both know counts once. */
export const pendingWith = (
  { pending = [] }: ClusterSnapshot,
  running: ReadonlyArray<Step>
): ReadonlyArray<PendingMove> => {
  const listed = new Set(pending.map(({ shard, to }) => `${shard} ${to}`))
  const unlisted = running.flatMap((step) => {
    const { shard } = step
    const to = targetOf(step)
    return to === undefined || listed.has(`${shard} ${to}`) ? [] : [{ shard, from: sourceOf(step), to }]
  })
  return [...pending, ...unlisted]
}

/**
 * The plan's drops, and the moves of its first wave that need no other step to end first. Later sweeps plan the rest
 * again.
 */
export const readySteps = (
  snapshot: ClusterSnapshot,
  plan: Plan,
  running: ReadonlyArray<Step>
): ReadonlyArray<Step> => {
  const { pending = [], without = [] } = snapshot
  const drops = (plan.drops ?? []).map(({ node, shard }): Step =>
    Object.assign({ kind: "drop" as const, shard, node }, nameOf(snapshot, shard))
  )
  const dropping = [...drops, ...running.filter(({ kind }) => kind === "drop")]
  const isWaiting = waitsForDrops(snapshot, new Set(dropping.map(({ shard }) => shard)), plan.catchingUp)
  const moves = firstWave(snapshot, plan, isWaiting)
  const busy = new Set([...[...pending, ...running].map(({ shard }) => shard), ...waitingShards(snapshot)])
  const firstKinds = new Map<number, Step["kind"]>()
  return inTurn(drops, moves, snapshot).filter((step) => {
    const { kind, shard } = step
    if (busy.has(shard) || (isChange(step) && without.includes(`${step.kind}s`))) return false
    // Only moves of different replicas are independent of each other.
    if (firstKinds.has(shard)) return kind === "replica" && firstKinds.get(shard) === "replica"
    firstKinds.set(shard, kind)
    return true
  })
}

const firstWave = (
  snapshot: ClusterSnapshot,
  { moves }: Plan,
  isWaiting: (move: PendingMove) => boolean
): ReadonlyArray<Step> =>
  moves.flatMap((move): ReadonlyArray<Step> => {
    if (("wave" in move && move.wave !== 0) || isWaiting(move)) return []
    const { from, kind, shard, to } = move
    const named = { shard, ...nameOf(snapshot, shard) }
    if (from !== undefined) return [{ ...named, source: from, target: to, group: shard, kind }]
    return kind === "replica" ? [{ ...named, kind: "add", node: to }] : []
  })

/**
 * Drops go first, unless one has failed. Then the steps take turns, or that drop would use up a small limit in every
 * sweep.
 */
const inTurn = (
  drops: ReadonlyArray<Step>,
  moves: ReadonlyArray<Step>,
  { failed = [] }: ClusterSnapshot
): ReadonlyArray<Step> => {
  const turns = new Map(failed.map((shard, index) => [shard, index + 1]))
  const steps = [...drops, ...moves]
  return drops.some(({ shard }) => turns.has(shard))
    ? steps.toSorted((a, b) => (turns.get(a.shard) ?? 0) - (turns.get(b.shard) ?? 0))
    : steps
}
