/** Balances a layout whose copies differ in their loads. */
import { fullestIn, restore, standingOf } from "../model/layout.ts"
import type { Search } from "../model/search.ts"
import type { PlannerSettings } from "../model/settings.ts"
import { fillEmpty } from "./fill.ts"
import { spreadGiants } from "./giants.ts"
import { handOverLeads } from "./leads.ts"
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
  handOverLeads(search)
  if (!isSingly) shed(search)
  relieve(search, !isSingly)
  if (!isSingly && fullestIn(layout) > 1 + settings.start) spreadGiants(search)
  fillEmpty(search, 1 - 2 * settings.start, 1 - settings.start)
  prune(search, 1 - settings.start)
  // The nodes are compared by rank, so that a move between two hot nodes counts too.
  const gain = deviations(layout, settings).reduce((sum, left, rank) => sum + Math.max(0, before[rank]! - left), 0)
  if (gain < Math.min(gainEnough, improvementMin * before.reduce((sum, deviation) => sum + deviation, 0)))
    restore(layout, initial)
}
