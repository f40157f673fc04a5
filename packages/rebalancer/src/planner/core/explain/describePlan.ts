/** Turns the result of the search into a plan: the moves with their reasons, what they achieve, and what stays as it is. */
import type { Bounds } from "../model/bounds.ts"
import type { Layout } from "../model/layout.ts"
import type { DimensionBalance, ExplainedPlan, PlannedShardMove, ShardDrop } from "../model/plan.ts"
import type { PlannerSettings } from "../model/settings.ts"
import { type ClusterSnapshot, nameOf } from "../model/snapshot.ts"
import { sayOverLimit, sayUnmet, sayUnreadable } from "../model/unmet.ts"
import type { Decided } from "../schedule/draft.ts"
import type { Schedule } from "../schedule/schedule.ts"
import { findHotNodes } from "./hotNodes.ts"
import { sayHotNode } from "./sentences.ts"

/** A search that has ended. */
export interface Findings {
  readonly snapshot: ClusterSnapshot
  readonly layout: Layout
  readonly bounds: Bounds
  readonly settings: PlannerSettings
  /** Loads of the nodes before anything moved. */
  readonly initialLoad: Float64Array
  /** Whether all copies weigh the same, and were balanced by their number. */
  readonly hasCounts?: boolean
  /** Whether the loads are too uncertain to balance by. */
  readonly isUncertain: boolean
}

/** The plan that leads to the layout found, or towards it. */
export const describePlan = (
  findings: Findings,
  { causeOf, remaining, scheduled, stranded }: Decided,
  drops: ReadonlyArray<ShardDrop> | undefined
): ExplainedPlan => {
  const achieved = achievementOf(findings, scheduled.load, remaining > 0)
  return {
    id: planId(achieved.balance, scheduled, drops ?? []),
    moves: writeMoves(findings, { scheduled, causeOf }),
    ...(drops && { drops }),
    rest: undefined,
    remaining,
    ...achieved,
    stranded
  }
}

const writeMoves = (
  findings: Findings,
  { causeOf, scheduled: { fullness, moves, order, wave } }: Pick<Decided, "causeOf" | "scheduled">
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
      cause: causeOf(shard[index]!, from[index]!, to[index]),
      wave: wave[index]!,
      source: from[index]! < 0 ? undefined : source,
      target: { before: fullness[index * 4 + 2]!, after: fullness[index * 4 + 3]! }
    })
  }
  return written
}

/** The plan of a cluster in which nothing moves. Without `left`, all constraints are known to be met. */
export const describeRest = (
  findings: Findings,
  left?: Pick<ExplainedPlan, "remaining" | "stranded">
): ExplainedPlan => {
  const { initialLoad, layout, snapshot } = findings
  const { remaining = 0, stranded = [] } = left ?? {}
  const achieved = achievementOf(findings, initialLoad, false)
  const unreadable = layout.unreadable.includes(1) ? sayUnreadable(snapshot) : undefined
  const unmet = remaining > 0 ? waiting : ((left && sayUnmet(layout, snapshot, stranded)) ?? unreadable)
  return {
    id: planId(achieved.balance),
    moves: [],
    ...(snapshot.shards.wanted && { drops: [] }),
    rest: reasonToRest(findings, achieved, unmet),
    remaining,
    ...achieved,
    stranded
  }
}

const waiting = "the remaining moves are waiting for the moves in progress"

type Achievement = Pick<ExplainedPlan, "balance" | "hot" | "unreadable">

/** What the loads of the nodes come to when they end up as `load`. */
const achievementOf = (
  { bounds, hasCounts = false, initialLoad, isUncertain, layout, settings, snapshot }: Findings,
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

const fullestRatio = ({ dimensions, nodes, open, perShare }: Layout, load: Float64Array, d: number): number => {
  let most = 0
  for (let node = 0; node < nodes; node++) {
    const index = node * dimensions + d
    if (open[node] === 1) most = Math.max(most, load[index]! * perShare[index]!)
  }
  return most
}

const reasonToRest = (
  { layout, settings, snapshot }: Findings,
  { balance, hot }: Achievement,
  unmet: string | undefined
): ExplainedPlan["rest"] => {
  if (!layout.open.includes(1)) return { _tag: "noEligibleTarget" }
  const fullest = Math.max(...balance.map(({ before }) => before))
  const [hottest] = hot
  // An unmet constraint says more than a hot node for which no particular reason is known.
  const isUnmetFirst = unmet === waiting || (unmet !== undefined && hottest?.reason._tag === "noBetterHome")
  const detail = hottest === undefined || isUnmetFirst ? unmet : sayHotNode(hottest)
  const reasons = new Set([detail, unmet === waiting ? undefined : sayOverLimit(layout, snapshot)])
  if (detail !== undefined) return { _tag: "nothingToMove", detail: [...reasons].filter(Boolean).join("; ") }
  if (fullest === 0) return { _tag: "idle" }
  return { _tag: "balanced", spread: fullest - 1, allowed: Math.max(settings.start, fullest - 1) }
}

/**
 * A short id, by which two machines can tell that they made the same plan: FNV-1a over what the plan starts from and
 * what it moves, as 16 hex digits.
 */
const planId = (
  balance: ReadonlyArray<DimensionBalance>,
  schedule?: Schedule,
  drops: ReadonlyArray<ShardDrop> = []
): string => {
  const form = new DataView(new ArrayBuffer(8))
  let low = 0x811c9dc5
  let high = 0x050c5d1f
  const add = (value: number): void => {
    low = Math.imul(low ^ value, 0x01000193)
    high = Math.imul(high ^ value ^ (low >>> 15), 0x01000193)
  }
  for (const { before, bound } of balance) {
    for (const ratio of [before, bound]) {
      form.setFloat64(0, ratio)
      add(form.getInt32(0))
      add(form.getInt32(4))
    }
  }
  if (schedule !== undefined) {
    const { moves, order, wave } = schedule
    for (const index of order) {
      add(moves.shard[index]!)
      add(moves.from[index]!)
      add(moves.to[index]!)
      add(wave[index]!)
    }
  }
  for (const { node, shard } of drops) {
    add(shard)
    for (const letter of node) add(letter.codePointAt(0)!)
  }
  return [high, low].map((half) => (half >>> 0).toString(16).padStart(8, "0")).join("")
}
