/** Writes down what the search found: the moves with their reasons, what they achieve, and what stays as it is. */
import type { Bounds } from "./bounds.ts"
import { findHotNodes } from "./hotNodes.ts"
import { type Layout, missingCopies } from "./layout.ts"
import { netMoves } from "./netMoves.ts"
import type { ExplainedPlan, MoveCause, PlannedShardMove, ShardDrop } from "./plan.ts"
import { planId } from "./planId.ts"
import type { Mended } from "./repair.ts"
import { type Schedule, schedule } from "./schedule.ts"
import { sayHotNode } from "./sentences.ts"
import type { PlannerSettings } from "./settings.ts"
import { type ClusterSnapshot, nameOf } from "./snapshot.ts"
import { tenantAllows } from "./tenants.ts"

/** A search that has ended. */
export interface Findings {
  readonly snapshot: ClusterSnapshot
  readonly layout: Layout
  readonly bounds: Bounds
  readonly settings: PlannerSettings
  /** Loads of the nodes before anything moved. */
  readonly initialLoad: Float64Array
  /** The surplus copies, and the loads of the nodes without them. */
  readonly trimmed?: { readonly drops: ReadonlyArray<ShardDrop>; readonly load: Float64Array } | undefined
  /** Whether all copies weigh the same, and were balanced by their number. */
  readonly hasCounts?: boolean
  /** Whether the loads are too uncertain to balance by. */
  readonly isUncertain: boolean
  readonly mended: Mended
  /** Whether the moves were gathered into runs. */
  readonly hasRuns?: boolean
}

/** The plan that leads to the layout found. */
export const writePlan = (findings: Findings): ExplainedPlan => {
  const { initialLoad, layout, settings, snapshot, trimmed } = findings
  const wanted = netMoves(layout)
  const scheduled = schedule(layout, trimmed?.load ?? initialLoad, wanted, {
    maxMoves: settings.maxMoves ?? Math.min(10_000, Math.max(10, Math.ceil(layout.shards / 10))),
    movesPerNode: settings.movesPerNode,
    hasRuns: findings.hasRuns ?? false,
    isRepair: (shard, from) => causeOf(findings, shard, from) !== "balance"
  })
  const achieved = achievementOf(findings, scheduled.load, scheduled.order.length < wanted.count)
  const stranded = findStranded(layout, snapshot)
  const drops = trimmed?.drops ?? []
  if (scheduled.order.length + drops.length === 0) return { ...writeRest(findings, achieved), stranded }
  return {
    id: planId(achieved.balance, scheduled, drops),
    moves: writeMoves(findings, scheduled),
    ...(trimmed && { drops }),
    rest: undefined,
    remaining: wanted.count - scheduled.order.length,
    ...achieved,
    stranded
  }
}

const writeMoves = (
  findings: Findings,
  { fullness, moves, order, wave }: Schedule
): ReadonlyArray<PlannedShardMove> => {
  const { nodes, shards } = findings.snapshot
  const { from, isHandOver, shard, to } = moves
  const written: Array<PlannedShardMove> = []
  for (const index of order) {
    const source = { before: fullness[index * 4]!, after: fullness[index * 4 + 1]! }
    const wanted = shards.wanted?.[shard[index]!] ?? 0
    written.push({
      shard: shard[index]!,
      ...nameOf(findings.snapshot, shard[index]!),
      ...(wanted > 0 ? { wanted } : {}),
      kind: isHandOver[index] === 1 ? "leader" : "replica",
      from: nodes[from[index]!]?.id,
      to: nodes[to[index]!]!.id,
      cause: causeOf(findings, shard[index]!, from[index]!),
      wave: wave[index]!,
      source: from[index]! < 0 ? undefined : source,
      target: { before: fullness[index * 4 + 2]!, after: fullness[index * 4 + 3]! }
    })
  }
  return written
}

/** The plan of a cluster in which nothing moves. */
export const writeRest = (
  findings: Omit<Findings, "mended">,
  achieved: Achievement = achievementOf(findings, findings.initialLoad, false)
): ExplainedPlan => ({
  id: planId(achieved.balance),
  moves: [],
  ...(findings.snapshot.shards.wanted && { drops: [] }),
  rest: reasonToRest(findings, achieved),
  remaining: 0,
  ...achieved,
  stranded: []
})

type Achievement = Pick<ExplainedPlan, "balance" | "hot" | "unreadable">

/** What the loads of the nodes come to when they end up as `load`. */
const achievementOf = (
  {
    bounds,
    hasCounts = false,
    initialLoad,
    isUncertain,
    layout,
    settings,
    snapshot
  }: Omit<Findings, "mended">,
  load: Float64Array,
  isCut: boolean
): Achievement => ({
  balance: snapshot.dimensions.map((dimension, d) => ({
    dimension,
    before: fullestRatio(layout, initialLoad, d),
    after: fullestRatio(layout, load, d),
    bound: bounds.fullest[d]!
  })),
  hot: findHotNodes(layout, load, {
    ids: snapshot.nodes.map(({ id }) => id),
    dimensions: snapshot.dimensions,
    names: snapshot.shards.names,
    hasCounts,
    hotFrom: 1 + settings.start,
    isCut,
    isUncertain
  }),
  unreadable: snapshot.nodes.flatMap(({ condition, id }, node) =>
    condition === "active" && layout.unreadable[node] === 1 ? [id] : []
  )
})

const causeOf = ({ layout, mended, snapshot }: Findings, shard: number, from: number): MoveCause => {
  if (from < 0) return "orphaned"
  const condition = snapshot.nodes[from]?.condition
  if (condition === "dead" || condition === "removed" || condition === "draining") return condition
  return layout.rules.pins.has(shard) ? "pinned" : (mended.get(shard) ?? "balance")
}

const fullestRatio = (
  { dimensions, nodes, open, perShare }: Layout,
  load: Float64Array,
  d: number
): number => {
  let most = 0
  for (let node = 0; node < nodes; node++) {
    const index = node * dimensions + d
    if (open[node] === 1) most = Math.max(most, load[index]! * perShare[index]!)
  }
  return most
}

const reasonToRest = (
  { layout, settings }: Pick<Findings, "layout" | "settings">,
  { balance, hot }: Achievement
): ExplainedPlan["rest"] => {
  if (!layout.open.includes(1)) return { _tag: "noEligibleTarget" }
  const fullest = Math.max(...balance.map(({ before }) => before))
  if (fullest === 0) return { _tag: "idle" }
  const [hottest] = hot
  if (hottest !== undefined) return { _tag: "nothingToMove", detail: sayHotNode(hottest) }
  return { _tag: "balanced", spread: fullest - 1, allowed: Math.max(settings.start, fullest - 1) }
}

/** Copies that must leave their node, and shards without an owner or with too few copies, that found no home. */
const findStranded = (layout: Layout, snapshot: ClusterSnapshot): ExplainedPlan["stranded"] => {
  const { closing, copies, home } = layout
  const stranded: Array<ExplainedPlan["stranded"][number]> = []
  const add = (shard: number, node: number) =>
    stranded.push({ shard, ...nameOf(snapshot, shard), node: snapshot.nodes[node]?.id })
  for (let shard = 0; shard < layout.shards; shard++) {
    if (home[shard * copies]! < 0 || missingCopies(layout, shard) > 0) add(shard, -1)
    for (let row = shard * copies; row < (shard + 1) * copies; row++) {
      const node = home[row]!
      if (node >= 0 && (closing[node] === 1 || !tenantAllows(layout, row, node))) add(shard, node)
    }
  }
  return stranded
}
