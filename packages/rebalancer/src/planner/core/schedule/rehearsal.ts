/**
 * Checks tenants, failure domains and penalties for each move of a plan. The search has checked its own steps, but a
 * plan merges and reorders them.
 */
import { type Layout, standingOf, takeStep } from "../model/layout.ts"
import { mayStep } from "../model/rules.ts"
import type { Unsettled } from "../model/unsettled.ts"
import type { NetMoves } from "./netMoves.ts"

export interface Rehearsal {
  /** Whether the move is allowed after those that were made. */
  readonly allows: (index: number, isRepair: boolean) => boolean
  /** The first wave in which the move may run, for its tenant's `nodesMax`. */
  readonly firstWave: (index: number) => number
  readonly make: (index: number, wave: number) => void
}

/** Starts from where the copies of `before` are. Undefined if there is nothing to check. */
export const makeRehearsal = (
  before: Layout,
  moves: NetMoves,
  running: Unsettled["running"]
): Rehearsal | undefined => {
  const { copies, guests, rules } = before
  if (!rules.dependsOnOrder) return undefined
  const layout: Layout = {
    ...before,
    ...standingOf(before),
    // These rules need no loads, and looking up each shard's load is slow in a large cluster.
    dimensions: 0,
    guests: guests.map(() => []),
    rules: { ...rules, limits: undefined }
  }
  const rowOf = (index: number): number => layout.home.indexOf(moves.from[index]!, moves.shard[index]! * copies)
  const entries = makeEntries(layout, moves, running)
  return {
    allows: (index, isRepair) => mayStep(layout, rowOf(index), moves.to[index]!, isRepair),
    firstWave: entries.firstWave,
    make: (index, wave) => {
      entries.take(index, wave)
      takeStep(layout, rowOf(index), moves.to[index]!)
    }
  }
}

/** A tenant with a `nodesMax` enters another node only after its earlier moves, which may have vacated one for it. */
const makeEntries = (
  { closing, nodes, rules: { tenants }, tenantCopies }: Layout,
  moves: NetMoves,
  running: Unsettled["running"]
) => {
  /** By tenant: the wave after the last one in which a copy leaves a node that counts. */
  const left = new Map<number, number>()
  /** By tenant and node: the wave in which the first copy arrives, or the next one if that copy vacates a node for it. */
  const entered = new Map<number, number>()
  for (const { from, shard, to } of running) {
    const tenant = tenants?.ofShard[shard] ?? -1
    if (tenant < 0 || to < 0 || closing[from] !== 0 || tenantCopies[tenant * nodes + from] !== 0) continue
    left.set(tenant, 1)
    entered.set(tenant * nodes + to, 1)
  }
  const tenantOf = (index: number): number => {
    const tenant = tenants?.ofShard[moves.shard[index]!] ?? -1
    return tenant >= 0 && tenants!.nodesMax[tenant]! < Infinity && moves.isHandOver[index] === 0 ? tenant : -1
  }
  return {
    firstWave: (index: number): number => {
      const tenant = tenantOf(index)
      const key = tenant * nodes + moves.to[index]!
      return tenant < 0 ? 0 : ((tenantCopies[key] === 0 ? left.get(tenant) : entered.get(key)) ?? 0)
    },
    take: (index: number, wave: number): void => {
      const tenant = tenantOf(index)
      const key = tenant * nodes + moves.to[index]!
      if (tenant < 0) return
      const from = moves.from[index]!
      const vacates = closing[from] === 0 && tenantCopies[tenant * nodes + from] === 1
      if (tenantCopies[key] === 0) entered.set(key, vacates ? wave + 1 : wave)
      if (closing[from] === 0) left.set(tenant, Math.max(wave + 1, left.get(tenant) ?? 0))
    }
  }
}
