/** Balances a layout whose copies differ in their loads. */
import { fullestIn, restore, standingOf } from "../model/layout.ts"
import type { Search } from "../model/search.ts"
import type { PlannerSettings } from "../model/settings.ts"
import { isSmall } from "../repair/repack.ts"
import { filledLevel, fillEmpty } from "./fill.ts"
import { spreadGiants } from "./giants.ts"
import { handOverLeads } from "./leads.ts"
import { rounding } from "./progress.ts"
import { prune } from "./prune.ts"
import { relieve } from "./relieve.ts"
import { shed } from "./shed.ts"
import { deviations } from "./trigger.ts"

/** A search that removes less than this part of the nodes' deviations is not worth its moves. */
const improvementMin = 0.02

/** This part of a fair share is always worth them, however much deviation no move can remove. */
const gainEnough = 0.1

/** With `isSingly`, no step needs another one to make room, or to make up for it. */
export const balance = (search: Search, settings: PlannerSettings, isSingly = false): void => {
  const { layout } = search
  const initial = standingOf(layout)
  const before = deviations(layout, settings)
  const fullest = fullestIn(layout)
  handOverLeads(search)
  if (!isSingly) shed(search)
  relieve(search, !isSingly)
  // Handovers and shedding may give another node the room that an earlier plan has made for the fullest one. The next
  // plan would make that room again, and so on forever. So the fullest node gets a try in which it goes first.
  if (layout.rules.limits !== undefined && isSmall(layout) && fullestIn(layout) > fullest - rounding) {
    const found = standingOf(layout)
    restore(layout, initial)
    relieve({ ...search }, !isSingly)
    if (fullestIn(layout) > fullest - rounding) restore(layout, found)
  }
  if (!isSingly && fullestIn(layout) > 1 + settings.start) spreadGiants(search)
  fillEmpty(search, 1 - 2 * settings.start, filledLevel(settings))
  prune(search, 1 - settings.start)
  // The nodes are compared by rank, so that a move between two hot nodes counts too.
  const gain = deviations(layout, settings).reduce((sum, left, rank) => sum + Math.max(0, before[rank]! - left), 0)
  if (gain < Math.min(gainEnough, improvementMin * before.reduce((sum, deviation) => sum + deviation, 0)))
    restore(layout, initial)
}
