/** Forgets dead, left and rumoured members: after their retention time, or oldest first when there are too many. */
import { sweepPeriodMillis } from "../schedule.ts"
import { emit, type Step } from "../swimState.ts"
import { isPresent } from "./memberKey.ts"
import { forgetMember, recordAt, reportedAs, problemReportedAs, type Problem } from "./memberTable.ts"

/** Keeps the numbers of rumoured members and of tombstones within their limits. */
export const boundTombstones = (step: Step): void => {
  const { counters, options, table } = step.state
  if (table.rumoured > options.ghostsMax) {
    counters.ghostsEvicted += 1
    forgetOldest(step, (problem) => problemReportedAs(problem) === undefined)
  }
  if (table.dead + table.left > options.tombstonesMax) {
    counters.tombstonesEvicted += 1
    forgetOldest(step, (problem) => {
      const standing = problemReportedAs(problem)
      return standing === "dead" || standing === "left"
    })
  }
}

/** Forgets expired tombstones and rumours, oldest first, and the probe statistics of members that are gone. */
export const sweep = (step: Step): void => {
  const { nowMillis, state } = step
  const { options, table } = state
  for (const problem of table.problems.values()) {
    const isFinal = problem.isRumour || problem.fact.kind !== "suspect"
    if (isFinal && nowMillis - problem.sinceMillis >= options.tombstoneTtlMillis) {
      state.counters.tombstonesExpired += 1
      forget(step, problem)
    }
  }
  for (const slot of state.probing.streamOnly.keys()) {
    if (!isPresent(reportedAs(table, slot))) state.probing.streamOnly.delete(slot)
  }
  state.due.sweep = nowMillis + sweepPeriodMillis(state.options)
}

const forgetOldest = (step: Step, which: (problem: Problem) => boolean): void => {
  for (const problem of step.state.table.problems.values()) {
    if (which(problem)) return forget(step, problem)
  }
}

const forget = (step: Step, { fact, slot }: Problem): void => {
  const { table } = step.state
  const previous = reportedAs(table, slot)
  if (previous !== undefined) {
    emit(step, {
      _tag: "MemberChanged",
      change: "Reaped",
      id: fact.id,
      previous,
      current: undefined,
      fact,
      record: recordAt(table, slot),
      atMillis: step.nowMillis
    })
  }
  forgetMember(table, slot)
}
