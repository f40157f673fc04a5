/**
 * Prefetches memory where many copies are visited in random order.
 *
 * A plan for a million shards on 1,000 nodes takes a median of 472 ms of processor time, and 560 ms without it.
 */
import { firstLoadOf, type Layout, loadsOf } from "./layout.ts"

/** Copies read together. */
const together = 32

/** Call it before each copy is visited: `order[turn]` is its index in `rows`. */
export type ReadAhead = (rows: Uint32Array, order: Uint32Array, turn: number) => void

/**
 * Reads what the next copies weigh and where they are, all at once. That takes hardly longer than for a single one, and
 * when their turn comes, all is at hand. Among a million shards each would be waited for otherwise.
 */
export const makeReadAhead = (layout: Layout): ReadAhead => {
  const { home, start } = layout
  // What is read has to be written somewhere: the compiler leaves out what nobody needs.
  const read = new Float64Array(together)
  return (rows, order, turn) => {
    if (turn % together !== 0) return
    const end = Math.min(order.length, turn + together)
    for (let next = turn; next < end; next++) {
      const row = rows[order[next]!]!
      read[next - turn] = loadsOf(layout, row)[firstLoadOf(layout, row)]! + home[row]! + start[row]!
    }
  }
}
