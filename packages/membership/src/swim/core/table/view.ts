/** Queries on a node's state between two steps. */
import type { SwimState } from "../swimState.ts"
import { heldSlots } from "../sync/syncEntries.ts"
import type { MemberStanding } from "./memberKey.ts"
import type { MemberFact, MemberRecord } from "./memberRecord.ts"
import { recordAt, reportedAs, slotOf, type Problem, problemReportedAs } from "./memberTable.ts"

/** A member as this node reports it to the application. */
export interface MemberView {
  readonly id: string
  readonly standing: MemberStanding
  /** Undefined until we have heard from the process itself. */
  readonly record: MemberRecord | undefined
  /** The newest fact about the member. Unless the member is alive, it names the node that reported it. */
  readonly fact: MemberFact
}

/** One member, or undefined if it is unknown or only rumoured. */
export const memberView = (state: Pick<SwimState, "table">, id: string): MemberView | undefined => {
  const slot = slotOf(state.table, id)
  return slot === undefined ? undefined : viewAt(state, slot)
}

/** All reported members, this node included, in no particular order. */
export const memberViews = (state: Pick<SwimState, "table">): ReadonlyArray<MemberView> =>
  Array.from(heldSlots(state.table)).flatMap((slot) => viewAt(state, slot) ?? [])

/** The members whose death this node has heard of without ever having known them. The application gets no event. */
export const earlierDeaths = ({ table }: Pick<SwimState, "table">): ReadonlyArray<Problem> =>
  [...table.problems.values()].filter((problem) => problem.fact.kind === "dead" && !problemReportedAs(problem))

const viewAt = ({ table }: Pick<SwimState, "table">, slot: number): MemberView | undefined => {
  const standing = reportedAs(table, slot)
  const fact = table.problems.get(slot)?.fact ?? table.records[slot]
  if (standing === undefined || fact === undefined) return undefined
  return { id: fact.id, standing, record: recordAt(table, slot), fact }
}
