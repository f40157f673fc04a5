/**
 * Spreads repairs over the nodes when `movesPerNode` limits how many copies each node takes in at a time.
 *
 * The search gives each copy the home that is best for the balance. If n1 dies with 60 copies and the empty n17 joins,
 * that home is n17 for all of them. With `movesPerNode: 1` they would arrive in 60 waves, while 15 other nodes do
 * nothing and the shards lack a copy. So a repair goes to another node if it can start there in an earlier wave, at no
 * cost in failure domains or penalties. Later plans fill n17 by balancing. That moves more data in all, but the shards
 * are whole sooner.
 */
import { type Layout, missingCopies, place } from "../model/layout.ts"
import { wasOn } from "../model/penalty.ts"
import { mayBalance } from "../model/rules.ts"
import { bestHome, startSearch } from "../model/search.ts"
import { defaultSettings, type PlannerSettings } from "../model/settings.ts"
import type { ClusterSnapshot } from "../model/snapshot.ts"
import type { Unsettled } from "../model/unsettled.ts"
import { isTiny } from "./spreadTiny.ts"

interface Searched {
  readonly snapshot: ClusterSnapshot
  /** As the search has left it. */
  readonly layout: Layout
  readonly before: Layout
  readonly settings: PlannerSettings
  readonly unsettled: Unsettled
}

/** Redirects the repairs of `layout` that would wait for their target. */
export const spreadRepairs = (searched: Searched): void => {
  const { before, layout, settings, unsettled } = searched
  if (!canQueue(searched)) return
  const search = startSearch(layout, settings)
  const arrivals = new Int32Array(layout.nodes)
  const departures = new Int32Array(layout.nodes)
  const count = (from: number, to: number): void => {
    if (from >= 0 && unsettled.gone[from] === 0) departures[from]!++
    if (to >= 0) arrivals[to]!++
  }
  const waveAt = (moves: Int32Array, node: number): number => Math.floor((moves[node] ?? 0) / settings.movesPerNode)
  for (const { from, isHandOver, to } of unsettled.running) if (!isHandOver) count(from, to)
  for (let shard = 0; shard < layout.shards && search.effort > 0; shard++) {
    if (unsettled.shards.has(shard) || layout.rules.pins.has(shard)) continue
    for (const { from, row } of repairsOf(layout, before, shard)) {
      // A tiny addition is quick, and its home was chosen for the time when the shard has grown.
      if (from < 0 && isTiny(layout, row)) continue
      const wave = waveAt(arrivals, layout.home[row]!)
      const isSooner = (node: number): boolean =>
        waveAt(arrivals, node) < wave && !wasOn(layout, shard, node) && mayBalance(layout, row, node)
      // A draining node gives its copies in waves too. Another target is of no use to a copy that waits for its source.
      const sooner =
        wave > waveAt(departures, from) ? bestHome(search, row, Infinity, (_, __, node) => isSooner(node)) : -1
      if (sooner >= 0) place(layout, row, sooner)
      count(from, layout.home[row]!)
    }
  }
}

/**
 * If one node may take all moves that can run at a time, spreading them gains nothing. A caller that states no number
 * runs 256, as the loop does.
 */
const canQueue = ({ settings: { maxMoves = Infinity, movesPerNode }, snapshot }: Searched): boolean => {
  const { movesAtOnce, pending = [] } = snapshot
  const atOnce = movesAtOnce === undefined ? defaultSettings.movesPerNode : movesAtOnce + pending.length
  return movesPerNode < Math.min(maxMoves, atOnce)
}

/**
 * The shard's new copies that make up for missing ones, with `from` -1, or that replace those on nodes that must be
 * emptied.
 */
const repairsOf = (layout: Layout, before: Layout, shard: number) => {
  const { closing, copies, home, start } = layout
  const rows = Array.from({ length: copies }, (_, copy) => shard * copies + copy)
  const missing = Math.max(missingCopies(before, shard), start[shard * copies]! < 0 ? 1 : 0)
  const sources = [
    ...Array.from({ length: missing }, () => -1),
    ...rows.map((row) => start[row]!).filter((node) => closing[node] === 1)
  ]
  return rows
    .filter((row) => home[row]! >= 0 && !wasOn(layout, shard, home[row]!))
    .slice(0, sources.length)
    .map((row, index) => ({ row, from: sources[index]! }))
}
