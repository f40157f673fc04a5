/**
 * What must hold of copies in calm: every shard has its standbys, in other zones where it can, no other copy remains,
 * and nothing moves.
 */
import type { NodeCopies } from "./NodeCopies.ts"
import type { StateWorld } from "./StateWorld.ts"

/** A running process. */
export interface CopyHolder {
  readonly copies: NodeCopies
  readonly isDraining: boolean
}

/** Nothing may have been opened, closed or started for this long. */
const quietMillis = 5000

/** The first thing that does not hold yet; undefined when all does. */
export const unsettledCopies = (data: StateWorld, nodes: ReadonlyArray<CopyHolder>): string | undefined => {
  if (nodes.length === 0) return undefined
  if (data.now - data.changedAtMillis < quietMillis) return "copies still move"
  for (let shard = 0; shard < data.shards; shard++) {
    const problem = problemOf(data, nodes, shard)
    if (problem !== undefined) return `shard ${shard} ${problem}`
  }
  return undefined
}

const problemOf = (data: StateWorld, nodes: ReadonlyArray<CopyHolder>, shard: number): string | undefined => {
  const holders = nodes.map(({ copies }) => copies).filter(({ state }) => state.copies.has(shard))
  const owner = holders.find(({ state }) => state.owned.has(shard))
  const cold = holders.find(({ state }) => state.copies.get(shard)?.isWarm !== true)
  if (cold !== undefined) return `is not warm at ${cold.id}`
  const able = nodes.filter(({ copies, isDraining }) => copies !== owner && !copies.isStateless && !isDraining)
  const wanted = 1 + Math.min(data.setup.standbys, able.length)
  // A draining process keeps its copy while no other can take its place.
  const spares = able.length < data.setup.standbys ? nodes.filter(({ isDraining }) => isDraining).length : 0
  if (holders.length < wanted || holders.length > wanted + spares)
    return `has ${holders.length} copies instead of ${wanted}`
  const zonesOf = (all: ReadonlyArray<NodeCopies | undefined>) =>
    new Set(all.map((one) => one && data.zoneOf(one.id))).size
  const zonesWanted = Math.min(wanted, zonesOf([owner, ...able.map(({ copies }) => copies)]))
  return owner?.isStateless === false && zonesOf(holders) < zonesWanted
    ? `is in fewer than ${zonesWanted} zones`
    : undefined
}
