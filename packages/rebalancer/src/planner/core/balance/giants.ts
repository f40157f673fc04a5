/**
 * Places the giants first: shards so large that one of them fills much of a node. They are spread as if no other shards
 * existed, and small shards fill the gaps later. If a giant were placed last, it would find every node too full.
 */
import { type Layout, place, standingOf } from "../model/layout.ts"
import type { Search } from "../model/search.ts"
import { relieve } from "./relieve.ts"

/** A copy is a giant from this part of a fair share on. */
const giantFrom = 0.15

/** Spreads the giants when together they put a node above the goal. Returns the shards that it moved. */
export const spreadGiants = (search: Search): ReadonlyArray<number> => {
  const { layout } = search
  const giants = findGiants(layout)
  search.effort -= layout.lead.length
  if (giants.length === 0) return []
  const alone = onlyThese(layout, giants)
  const giantSearch: Search = { ...search, layout: alone }
  relieve(giantSearch)
  search.effort = giantSearch.effort
  search.seed = giantSearch.seed
  const moved = giants.filter((row) => alone.home[row] !== layout.home[row])
  for (const row of moved) place(layout, row, alone.home[row]!)
  return moved.map((row) => Math.floor(row / layout.copies))
}

const findGiants = (layout: Layout): ReadonlyArray<number> => {
  const { copies, dimensions, follow, home, lead, nodes, open, perShare } = layout
  // What is small on the smallest node is small everywhere: most shards need no closer look.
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
