/** Moves leaders, which is the cheapest relief because no data moves. It helps if leading costs more than following. */
import { fullness, handLead, type Layout } from "../model/layout.ts"
import { copiesAt, firstLoadOf } from "../model/layout.ts"
import { mayLead } from "../model/rules.ts"
import type { Search } from "../model/search.ts"

/** A handover must lower the fullness of the fuller node by this much of a fair share. */
const handoverGainMin = 1e-3

/** Hands leads over from the fullest nodes until none is above the goal or no handover helps. */
export const handOverLeads = (search: Search): void => {
  const { goal, layout } = search
  if (layout.copies === 1 || layout.follow === layout.lead) return
  const hot = Array.from({ length: layout.nodes }, (_, node) => node)
    .filter((node) => layout.open[node] === 1 && fullness(layout, node) > goal)
    .toSorted((a, b) => fullness(layout, b) - fullness(layout, a) || a - b)
  for (const node of hot) {
    const leading = copiesAt(layout, node)
      .filter((row) => row % layout.copies === 0 && layout.rules.resting[row / layout.copies] === 0)
      .toSorted((a, b) => extraOf(layout, b) - extraOf(layout, a) || a - b)
    search.effort -= leading.length * layout.copies * layout.dimensions
    for (const row of leading) {
      if (fullness(layout, node) <= goal) break
      const heir = bestHeir(layout, row)
      if (heir >= 0) handLead(layout, heir)
    }
  }
}

/** What leading costs beyond following, as a part of all there is. */
const extraOf = ({ copies, dimensions, follow, lead, shareOfAll }: Layout, row: number): number => {
  const first = (row / copies) * dimensions
  let extra = 0
  for (let d = 0; d < dimensions; d++) {
    extra = Math.max(extra, (lead[first + d]! - follow[first + d]!) * shareOfAll[d]!)
  }
  return extra
}

/** The copy whose node ends up least full if it leads, provided that the fuller of both nodes gains; -1 for none. */
const bestHeir = (layout: Layout, leading: number): number => {
  const { copies, dimensions, follow, home, lead, load, perShare } = layout
  const from = home[leading]!
  const first = firstLoadOf(layout, leading)
  const ratioAfter = (node: number, sign: 1 | -1): number => {
    let largest = 0
    for (let d = 0; d < dimensions; d++) {
      const extra = lead[first + d]! - follow[first + d]!
      const index = node * dimensions + d
      largest = Math.max(largest, (load[index]! + sign * extra) * perShare[index]!)
    }
    return largest
  }
  let best = -1
  let least = fullness(layout, from) - handoverGainMin
  for (let row = leading + 1; row < leading + copies; row++) {
    const to = home[row]!
    if (!mayLead(layout, row)) continue
    const peak = Math.max(ratioAfter(from, -1), ratioAfter(to, 1))
    if (peak >= least) continue
    least = peak
    best = row
  }
  return best
}
