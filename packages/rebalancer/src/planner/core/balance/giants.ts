/**
 * The last resort for giants: shards so large that one of them fills much of a node. A giant may find every node too
 * full, and need more small shards to give way than an exchange moves. So the giants are spread as if no other shards
 * existed, and the small shards then fill the gaps.
 */
import { fullestIn, type Layout, place, restore, standingOf } from "../model/layout.ts"
import type { Search } from "../model/search.ts"
import { relieve } from "./relieve.ts"
import { shed } from "./shed.ts"

/** A copy is a giant from this part of a fair share on. */
const giantFrom = 0.15

/** Many shards move for a giant, so the fullest node must lose this part of its load. */
const gainMin = 0.05

/** Keeps the result only if the fullest node gains by it. */
export const spreadGiants = (search: Search): void => {
  const { layout } = search
  const fullest = fullestIn(layout)
  const giants = findGiants(layout)
  search.effort -= layout.lead.length
  if (giants.length === 0) return
  const initial = standingOf(layout)
  const alone = onlyThese(layout, giants)
  relieve({ ...search, layout: alone })
  // A giant would be the first to leave its new node again.
  const resting = layout.rules.resting.slice()
  for (const row of giants) {
    if (alone.home[row] !== layout.home[row]) place(layout, row, alone.home[row]!)
    resting[Math.floor(row / layout.copies)] = 1
  }
  shed({ ...search, layout: { ...layout, rules: { ...layout.rules, resting } } })
  relieve(search)
  if (fullestIn(layout) > fullest * (1 - gainMin)) restore(layout, initial)
}

const findGiants = (layout: Layout): ReadonlyArray<number> => {
  const { copies, dimensions, follow, home, lead, nodes, open, perShare } = layout
  // What is small on the smallest node is small everywhere: most shards need no further check.
  const smallest = new Float64Array(dimensions).fill(Infinity)
  for (let node = 0; node < nodes; node++) {
    for (let d = 0; d < dimensions; d++) {
      if (open[node] === 1) smallest[d] = Math.min(smallest[d]!, giantFrom / perShare[node * dimensions + d]!)
    }
  }
  const found: Array<number> = []
  for (let index = 0; index < lead.length; index++) {
    const d = index % dimensions
    if (lead[index]! < smallest[d]! && follow[index]! < smallest[d]!) continue
    const shard = (index - d) / dimensions
    for (let row = shard * copies; row < (shard + 1) * copies; row++) {
      if (home[row]! >= 0 && open[home[row]!] === 1) found.push(row)
    }
  }
  return [...new Set(found)]
}

/** The same cluster as if its nodes carried these copies only; constraints still see all of them. */
const onlyThese = (layout: Layout, rows: ReadonlyArray<number>): Layout => {
  const alone: Layout = {
    ...layout,
    ...standingOf(layout),
    start: new Int32Array(layout.home.length).fill(-1),
    residents: new Int32Array(0),
    firstResident: new Int32Array(layout.nodes + 1),
    guests: layout.guests.map(() => [])
  }
  for (const row of rows) place(alone, row, -1)
  // All others stay where they are, and weigh nothing here.
  alone.load.fill(0)
  alone.held.fill(0)
  for (const row of rows) place(alone, row, layout.home[row]!)
  return alone
}
