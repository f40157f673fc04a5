/** Explains why a shard is where it is, and why a node is hot, from a plan and its snapshot. */
import { firstLoadOf, fullness, fullnessWith, type Layout, loadsOf, makeLayout } from "../model/layout.ts"
import type { ExplainedPlan, HotNode, Plan, PlannedShardMove, ShardMove } from "../model/plan.ts"
import { mayHold } from "../model/rules.ts"
import { type ClusterSnapshot, nameOf, type NodeCondition } from "../model/snapshot.ts"
import { percent, sayDrop, sayHotNode, sayMove } from "./sentences.ts"

/** A plan with the snapshot that it was made from. */
export interface DecidedPlan {
  readonly snapshot: ClusterSnapshot
  readonly plan: Plan | ExplainedPlan
}

/** A node that could have the shard instead. */
export interface Alternative {
  readonly node: string
  /** How full the node would be with the shard; 1 is its fair share. */
  readonly fullness: number
  /** Whether constraints let it have the shard. */
  readonly allowed: boolean
}

/** One shard: where it is, what it weighs, where it goes. */
export interface ShardExplanation {
  readonly shard: number
  /** The shard's name, if the snapshot has names. */
  readonly name?: string
  /** The leader first. */
  readonly replicas: ReadonlyArray<string>
  /** Its load by dimension, as a part of a fair share of its leader's node. */
  readonly shares: ReadonlyArray<{ readonly dimension: string; readonly share: number }>
  readonly moves: ReadonlyArray<ShardMove>
  /** The least full other nodes, three at most. */
  readonly alternatives: ReadonlyArray<Alternative>
  readonly sentences: ReadonlyArray<string>
}

/** One node: how full it is, with what, and what the plan does about it. */
export interface NodeExplanation {
  readonly node: string
  readonly condition: NodeCondition
  readonly copies: number
  /** Its load by dimension as a part of its fair share. */
  readonly ratios: ReadonlyArray<{ readonly dimension: string; readonly ratio: number }>
  /** The shards that weigh most in its fullest dimension, five at most. */
  readonly heaviest: ReadonlyArray<{ readonly shard: number; readonly share: number }>
  readonly leaving: ReadonlyArray<ShardMove>
  readonly arriving: ReadonlyArray<ShardMove>
  /** Why it stays hot; undefined when it does not. */
  readonly hot: HotNode | undefined
  readonly sentences: ReadonlyArray<string>
}

/**
 * Explains why a shard is where it is. Returns undefined if no shard has this id or name. `unit` is the word for a
 * shard, such as "slot".
 */
export const explainShard = (
  { plan, snapshot }: DecidedPlan,
  idOrName: number | string,
  unit = "shard"
): ShardExplanation | undefined => {
  const { dimensions, nodes, shards } = snapshot
  const shard = typeof idOrName === "number" ? idOrName : (shards.names?.indexOf(idOrName) ?? -1)
  if (!Number.isInteger(shard) || shard < 0 || shard >= shards.count) return undefined
  const layout = makeLayout(snapshot)
  const row = shard * shards.copies
  const replicas = [...shards.replicas.subarray(row, row + shards.copies)].flatMap((node) => nodes[node]?.id ?? [])
  const shares = dimensions.map((dimension, d) => ({ dimension, share: shareOf(layout, row, d) }))
  const moves = plan.moves.filter((move) => move.shard === shard)
  const alternatives = findAlternatives(snapshot, layout, row)
  const heaviest = shares.reduce((most, share) => (share.share > most.share ? share : most))
  const [leader] = replicas
  const subject = `${unit} ${shards.names?.[shard] ?? shard}`
  const changes = sayChanges({ plan, snapshot }, shard, unit)
  return {
    shard,
    ...nameOf(snapshot, shard),
    replicas,
    shares,
    moves,
    alternatives,
    sentences: [
      leader === undefined
        ? `${subject} has no owner`
        : `${leader} owns ${subject}, which is ${percent(heaviest.share)} of that node's fair share of ${heaviest.dimension}`,
      ...(changes.length > 0 ? changes : [whyItStays({ plan, snapshot, unit }, layout, row, alternatives)])
    ]
  }
}

/** What the plan does to the shard, and whether it leaves it short of replicas. */
const sayChanges = ({ plan, snapshot }: DecidedPlan, shard: number, unit: string): ReadonlyArray<string> => {
  const own = <Entry extends { readonly shard: number }>(entries: ReadonlyArray<Entry> = []) =>
    entries.filter((entry) => entry.shard === shard)
  const wanted = snapshot.shards.wanted?.[shard] ?? 0
  const isShort = wanted > 0 && "stranded" in plan && own(plan.stranded).some(({ node }) => node === undefined)
  return [
    ...own(plan.drops).map((drop) => sayDrop(Object.assign({ unit }, drop))),
    ...own(plan.moves).map((move) => sayAnyMove(move, unit)),
    ...(isShort ? [`it should have ${wanted} replicas, but no other node may take one`] : [])
  ]
}

/** Explains a node's load. Returns undefined if no node has this id. `unit` is the word for a shard, such as "slot". */
export const explainNode = (
  { plan, snapshot }: DecidedPlan,
  id: string,
  unit = "shard"
): NodeExplanation | undefined => {
  const index = snapshot.nodes.findIndex((node) => node.id === id)
  const node = snapshot.nodes[index]
  if (node === undefined) return undefined
  const layout = makeLayout(snapshot)
  const ratios = snapshot.dimensions.map((dimension, d) => ({ dimension, ratio: ratioOf(layout, index, d) }))
  const fullest = ratios.reduce((most, ratio) => (ratio.ratio > most.ratio ? ratio : most))
  const d = ratios.indexOf(fullest)
  const rows = [...layout.home.keys()].filter((row) => layout.home[row] === index)
  const heaviest = rows
    .map((row) => ({ shard: Math.floor(row / layout.copies), share: shareOf(layout, row, d) }))
    .toSorted((a, b) => b.share - a.share || a.shard - b.shard)
    .slice(0, 5)
  const leaving = plan.moves.filter(({ from }) => from === id)
  const arriving = plan.moves.filter(({ to }) => to === id)
  const hot = "hot" in plan ? plan.hot.find((each) => each.node === id) : undefined
  return {
    node: id,
    condition: node.condition,
    copies: rows.length,
    ratios,
    heaviest,
    leaving,
    arriving,
    hot,
    sentences: [
      `${id} is ${node.condition} and has ${rows.length} ${unit}s, ${percent(fullest.ratio)} of its fair share of ${fullest.dimension}`,
      ...(leaving.length + arriving.length > 0
        ? [`the plan moves ${leaving.length} ${unit}s off it and ${arriving.length} onto it`]
        : []),
      ...(hot === undefined ? [] : [sayHotNode({ ...hot, unit })]),
      ...("unreadable" in plan && plan.unreadable.includes(id)
        ? [`it neither gives nor takes: the load of one of its ${unit}s is not a number`]
        : [])
    ]
  }
}

const ratioOf = ({ dimensions, load, perShare }: Layout, node: number, d: number): number =>
  load[node * dimensions + d]! * perShare[node * dimensions + d]!

/** A copy's part of a fair share of its node; of the largest node when nobody has it. */
const shareOf = (layout: Layout, row: number, d: number): number => {
  const node = layout.home[row]!
  const perShare = node < 0 ? layout.leastPerShare[d]! : layout.perShare[node * layout.dimensions + d]!
  return loadsOf(layout, row)[firstLoadOf(layout, row) + d]! * perShare
}

const findAlternatives = ({ nodes }: ClusterSnapshot, layout: Layout, row: number): ReadonlyArray<Alternative> =>
  nodes
    .flatMap(({ id }, node) =>
      layout.open[node] === 0 || layout.home[row] === node
        ? []
        : [{ node: id, fullness: fullnessWith(layout, node, row, 1), allowed: mayHold(layout, row, node) }]
    )
    .toSorted((a, b) => Number(b.allowed) - Number(a.allowed) || a.fullness - b.fullness)
    .slice(0, 3)

const whyItStays = (
  { plan, snapshot, unit }: DecidedPlan & { readonly unit: string },
  layout: Layout,
  row: number,
  [best]: ReadonlyArray<Alternative>
): string => {
  const shard = row / layout.copies
  if (layout.rules.pins.has(shard)) return "it stays: it is pinned"
  if (layout.rules.resting[shard] === 1) return "it stays: it is moving, or moved recently"
  const node = layout.home[row]!
  if (node < 0 || best === undefined) return "it stays: there is no other active node"
  if (!best.allowed) return "it stays: constraints rule out every other node"
  const owner = snapshot.nodes[node]!.id
  const leaving = plan.moves.filter(({ from }) => from === owner).length
  if (leaving > 0) return `it stays: the plan takes ${leaving} other ${unit}s off ${owner}, and that is enough`
  const carried = `it stays: ${owner} carries ${percent(fullness(layout, node))} of its fair share`
  if (best.fullness >= fullness(layout, node))
    return `${carried}, and the best other node, ${best.node}, would carry ${percent(best.fullness)}`
  const hot = "hot" in plan ? plan.hot.find((each) => each.node === owner) : undefined
  return hot === undefined ? `${carried}, so nothing has to leave` : `it stays: ${sayHotNode({ ...hot, unit })}`
}

const sayAnyMove = (move: ShardMove, unit: string): string =>
  isPlanned(move)
    ? sayMove({ ...move, unit })
    : `it moves from ${move.from ?? "no owner"} to ${move.to} (${move.cause})`

const isPlanned = (move: ShardMove): move is PlannedShardMove => "target" in move
