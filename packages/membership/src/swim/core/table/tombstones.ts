/** Forgets dead, left and rumoured members: after their retention time, or oldest first when there are too many. */
import { sweepPeriodMillis } from "../schedule.ts"
import { emit, type Step } from "../swimState.ts"
import { isPresent } from "./memberKey.ts"
import { forgetMember, recordAt, reportedAs, troubleReportedAs, type Trouble } from "./memberTable.ts"

/** Keeps the numbers of rumoured members and of tombstones within their limits. */
export const boundTombstones = (step: Step): void => {
  const { counters, options, table } = step.state
  if (table.rumoured > options.ghostsMax) {
    counters.ghostsEvicted += 1
    forgetOldest(step, (trouble) => troubleReportedAs(trouble) === undefined)
  }
  if (table.dead + table.left > options.tombstonesMax) {
    counters.tombstonesEvicted += 1
    forgetOldest(step, (trouble) => {
      const standing = troubleReportedAs(trouble)
      return standing === "dead" || standing === "left"
    })
  }
}

/** Forgets expired tombstones and rumours, oldest first, and the probe statistics of members that are gone. */
export const sweep = (step: Step): void => {
  const { nowMillis, state } = step
  const { options, table } = state
  for (const trouble of table.troubles.values()) {
    const isFinal = trouble.isRumour || trouble.fact.kind !== "suspect"
    if (isFinal && nowMillis - trouble.sinceMillis >= options.tombstoneTtlMillis) {
      state.counters.tombstonesExpired += 1
      forget(step, trouble)
    }
  }
  for (const slot of state.probing.streamOnly.keys()) {
    if (!isPresent(reportedAs(table, slot))) state.probing.streamOnly.delete(slot)
  }
  state.due.sweep = nowMillis + sweepPeriodMillis(state.options)
}

const forgetOldest = (step: Step, which: (trouble: Trouble) => boolean): void => {
  for (const trouble of step.state.table.troubles.values()) {
    if (which(trouble)) return forget(step, trouble)
  }
}

const forget = (step: Step, { fact, slot }: Trouble): void => {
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
