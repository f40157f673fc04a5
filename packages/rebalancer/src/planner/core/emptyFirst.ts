/** Every planner empties dead, removed and draining nodes before it moves anything else, and gives those nodes nothing. */
import { avoidedIn } from "./model/backoff.ts"
import { dropCopy, handLead, type Layout, makeLayout, place } from "./model/layout.ts"
import type { Plan, ShardMove } from "./model/plan.ts"
import { findRoomy, type Search } from "./model/search.ts"
import { defaultSettings } from "./model/settings.ts"
import { accepts, type ClusterSnapshot, mustBeEmptied, type SnapshotNode } from "./model/snapshot.ts"
import { findUnsettled } from "./model/unsettled.ts"
import { rehome } from "./repair/repair.ts"
import { netMoves } from "./schedule/netMoves.ts"

/**
 * Puts the urgent moves that a plan lacks in front of it: moves off nodes that must be emptied, and homes for shards
 * that nobody owns. Moves to a node that may not be given shards are dropped. A plan that keeps the rule is returned as
 * it is. It looks for homes for at most `most` copies.
 */
export const emptyFirst = <P extends Plan>(snapshot: ClusterSnapshot, plan: P, most = Infinity): P | Plan => {
  const condition = new Map(snapshot.nodes.map((node) => [node.id, node.condition]))
  const avoids = avoidedIn(snapshot)
  const allowed = plan.moves.filter(
    ({ shard, to }) => accepts(condition.get(to) ?? "removed") && avoids?.(shard, to) !== true
  )
  const missing = most > 0 && hasHomeless(snapshot) ? evacuate(snapshot, { ...plan, moves: allowed }, most) : []
  if (missing.length === 0 && allowed.length === plan.moves.length) return plan
  const moves = [...missing, ...allowed]
  const { catchingUp, drops } = plan
  const isEmpty = moves.length + (drops?.length ?? 0) === 0
  return {
    moves,
    ...(catchingUp && { catchingUp }),
    ...(drops && { drops }),
    rest: isEmpty ? (plan.rest ?? { _tag: "noEligibleTarget" }) : undefined
  }
}

/** This runs on the caller's thread, so it searches all nodes for only a few copies. */
const effort = 2e6

const hasHomeless = ({ nodes, shards }: ClusterSnapshot): boolean =>
  nodes.some((node) => mustBeEmptied(node.condition)) ||
  shards.replicas.some((node, row) => node < 0 && row % shards.copies === 0)

/**
 * What it takes beyond the planned moves that serve the same end; what the plan balances comes later and does not
 * count.
 */
const evacuate = (
  snapshot: ClusterSnapshot,
  { drops = [], moves: planned }: Plan,
  most: number
): ReadonlyArray<ShardMove> => {
  const plain = makeLayout(snapshot)
  const layout = { ...plain, rules: { ...plain.rules, limits: findUnsettled(snapshot, plain).limits } }
  for (const { node, shard } of drops) {
    const copies = layout.home.subarray(shard * layout.copies, (shard + 1) * layout.copies)
    const copy = copies.findIndex((index) => snapshot.nodes[index]?.id === node)
    if (copy >= 0) dropCopy(layout, shard * layout.copies + copy)
  }
  const condition = new Map(snapshot.nodes.map((node) => [node.id, node.condition]))
  follow(
    snapshot.nodes,
    layout,
    planned.filter(({ from }) => isHomeless(condition.get(from ?? "")))
  )
  const search: Search = { ...defaultSettings, layout, effort, goal: 1, roomy: new Int32Array() }
  const planEnd = layout.home.slice()
  findRoomy(search)
  rehome(search, most)
  const { count, from, isHandOver, shard, to } = netMoves({ ...layout, start: planEnd })
  return Array.from({ length: count }, (_, index) => ({
    shard: shard[index]!,
    kind: isHandOver[index] === 1 ? "leader" : "replica",
    from: snapshot.nodes[from[index]!]?.id,
    to: snapshot.nodes[to[index]!]!.id,
    cause: causeOf(snapshot.nodes[from[index]!])
  }))
}

const isHomeless = (condition: SnapshotNode["condition"] | undefined): boolean =>
  condition === undefined || mustBeEmptied(condition)

const causeOf = (from: SnapshotNode | undefined): ShardMove["cause"] => {
  const condition = from?.condition
  return condition === "dead" || condition === "removed" || condition === "draining" ? condition : "orphaned"
}

/** Carries planned moves out in the working copy. */
const follow = (nodes: ReadonlyArray<SnapshotNode>, layout: Layout, moves: ReadonlyArray<ShardMove>): void => {
  const indexes = new Map(nodes.map(({ id }, index) => [id, index]))
  for (const { from, kind, shard, to } of moves) {
    const leading = shard * layout.copies
    const copies = layout.home.subarray(leading, leading + layout.copies)
    const target = indexes.get(to)!
    const copy = copies.indexOf(kind === "leader" ? target : from === undefined ? -1 : (indexes.get(from) ?? -1))
    if (copy < 0) continue
    if (kind === "leader") handLead(layout, leading + copy)
    else place(layout, leading + copy, target)
  }
}
