/** This phase runs first. If a shard has more copies than it wants, the phase drops the extra ones. */
import { waitingShards } from "../model/backoff.ts"
import { dropCopy, fullness, type Layout, missingCopies, startFromHere } from "../model/layout.ts"
import type { ShardDrop } from "../model/plan.ts"
import { companions, repairPenalty } from "../model/rules.ts"
import { type ClusterSnapshot, type NodeCondition, nameOf } from "../model/snapshot.ts"
import { tenantAllows } from "../model/tenants.ts"

/** The drops, and the working copy for the later phases. */
export interface Trimmed {
  readonly drops: ReadonlyArray<ShardDrop> | undefined
  readonly layout: Layout
}

/**
 * Drops the surplus copies of all shards that are not moving or waiting. Balancing then leaves alone the shards that
 * are being trimmed or repaired.
 */
export const dropSurplus = (snapshot: ClusterSnapshot, layout: Layout): Trimmed => {
  const { closing, copies, home, rules } = layout
  if (rules.wanted === undefined) return { drops: undefined, layout }
  const busy = new Set([...(snapshot.pending ?? []).map(({ shard }) => shard), ...waitingShards(snapshot)])
  const resting = rules.resting.slice()
  const drops: Array<ShardDrop> = []
  for (const [shard, wanted] of rules.wanted.entries()) {
    const isLeaving = home.subarray(shard * copies, (shard + 1) * copies).some((node) => closing[node] === 1)
    if (isLeaving || missingCopies(layout, shard) !== 0) resting[shard] = 1
    while (!busy.has(shard) && missingCopies(layout, shard) < 0) {
      const node = dropOne(snapshot, layout, shard)
      drops.push({ shard, ...nameOf(snapshot, shard), node: snapshot.nodes[node]!.id, wanted })
    }
  }
  return { drops, layout: { ...startFromHere(layout), rules: { ...rules, resting } } }
}

/** The copy on the least useful node goes first. */
const usefulness: Readonly<Record<NodeCondition, number>> = {
  removed: 0,
  dead: 0,
  draining: 1,
  suspect: 2,
  joining: 3,
  active: 3
}

/** The copy that is most likely to be whole and to respond stays, even if it must move later. */
const health: Readonly<Record<NodeCondition, number>> = {
  removed: 0,
  dead: 0,
  suspect: 1,
  joining: 2,
  draining: 3,
  active: 4
}

/** Drops the copy that the shard needs least, and returns its node. */
const dropOne = ({ nodes }: ClusterSnapshot, layout: Layout, shard: number): number => {
  const { copies, home, rules } = layout
  const leading = shard * copies
  const reasonsToKeep = (row: number): ReadonlyArray<number> => {
    const node = home[row]!
    return [
      usefulness[nodes[node]!.condition],
      Number(rules.pins.get(shard) === node),
      Number(tenantAllows(layout, row, node)),
      ...rules.levels.map((level) => -companions(layout, level, row, node)),
      repairPenalty(layout, row, -1),
      -fullness(layout, node),
      Number(row === leading)
    ]
  }
  const rows = Array.from({ length: copies }, (_, copy) => leading + copy).filter((row) => home[row]! >= 0)
  const healthOf = (row: number): number => health[nodes[home[row]!]!.condition]
  const worst = rows
    .filter((row) => rows.some((other) => other !== row && healthOf(other) >= healthOf(row)))
    .reduce((least, row) => (compare(reasonsToKeep(row), reasonsToKeep(least)) < 0 ? row : least))
  const node = home[worst]!
  dropCopy(layout, worst)
  return node
}

/** The first difference decides. */
const compare = (one: ReadonlyArray<number>, other: ReadonlyArray<number>): number =>
  one.map((value, index) => value - other[index]!).find((difference) => difference !== 0) ?? 0
