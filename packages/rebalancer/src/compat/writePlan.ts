/** What earlier releases exported as `core/planner/writePlan`. */
import { describePlan, describeRest, type Findings as Described } from "../planner/core/explain/describePlan.ts"
import { place, standingOf } from "../planner/core/model/layout.ts"
import type { ExplainedPlan, ShardDrop } from "../planner/core/model/plan.ts"
import { findStranded } from "../planner/core/model/unmet.ts"
import { findUnsettled } from "../planner/core/model/unsettled.ts"
import type { Mended } from "../planner/core/repair/repair.ts"
import { draftOf } from "../planner/core/schedule/draft.ts"

/** A search that has ended. */
export interface Findings extends Described {
  /** The surplus copies, and the loads of the nodes without them. */
  readonly trimmed?: { readonly drops: ReadonlyArray<ShardDrop>; readonly load: Float64Array } | undefined
  readonly mended: Mended
  /** Whether the moves were gathered into runs. */
  readonly hasRuns?: boolean
}

/** The plan that leads to the layout found. */
export const writePlan = (findings: Findings): ExplainedPlan => {
  const { layout, snapshot, trimmed } = findings
  const before = { ...layout, ...standingOf(layout), guests: layout.guests.map((): Array<number> => []) }
  for (const [row, node] of layout.start.entries()) if (before.home[row] !== node) place(before, row, node)
  const drops = trimmed?.drops
  const draft = draftOf({ ...findings, before, unsettled: findUnsettled(snapshot, before, drops) }, findings)
  const { moves, order } = draft.scheduled
  const stranded = findStranded(layout, snapshot)
  return order.length + (drops?.length ?? 0) === 0
    ? describeRest(findings, { remaining: 0, stranded })
    : describePlan(findings, { ...draft, remaining: moves.count - order.length, stranded }, drops)
}

/** The plan of a cluster in which nothing moves. */
export const writeRest = (
  findings: Omit<Findings, "mended">,
  achieved?: Pick<ExplainedPlan, "balance" | "hot" | "unreadable">
): ExplainedPlan => ({ ...describeRest(findings), ...achieved })
