/**
 * Checks tenants, failure domains and penalties for each move of a plan. The search has checked its own steps, but a
 * plan merges and reorders them.
 */
import { type Layout, standingOf, takeStep } from "../model/layout.ts"
import { mayStep } from "../model/rules.ts"
import type { NetMoves } from "./netMoves.ts"

export interface Rehearsal {
  /** Whether the move is allowed after those that were made. */
  readonly allows: (index: number, isRepair: boolean) => boolean
  readonly make: (index: number) => void
}

/** Starts from where the copies of `before` are. Undefined if there is nothing to check. */
export const makeRehearsal = (before: Layout, moves: NetMoves): Rehearsal | undefined => {
  const { copies, guests, rules } = before
  if (rules.tenants === undefined && rules.levels.length === 0 && rules.penalty === undefined) return undefined
  const layout: Layout = {
    ...before,
    ...standingOf(before),
    // These rules need no loads, and looking up each shard's load is slow in a large cluster.
    dimensions: 0,
    guests: guests.map(() => []),
    rules: { ...rules, limits: undefined }
  }
  const rowOf = (index: number): number => layout.home.indexOf(moves.from[index]!, moves.shard[index]! * copies)
  return {
    allows: (index, isRepair) => mayStep(layout, rowOf(index), moves.to[index]!, isRepair),
    make: (index) => takeStep(layout, rowOf(index), moves.to[index]!)
  }
}
