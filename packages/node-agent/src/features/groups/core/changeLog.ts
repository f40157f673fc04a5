/** Merges the leader changes that several agents have recorded. */
import type { LeaderChange } from "../history/LeaderChange.ts"

/** A change, and when it was first seen, in monotonic ms of this node. */
export interface DatedChange extends LeaderChange {
  readonly atMillis: number
}

const changesMax = 1000

/** Agents see the same change at most this long after each other. */
const sameMillis = 120_000

/**
 * Merges both lists, oldest first. A change that two agents saw appears once, with the earlier time and with its cause
 * if either knows it.
 */
export const mergeChanges = (
  known: ReadonlyArray<DatedChange>,
  told: ReadonlyArray<DatedChange>
): ReadonlyArray<DatedChange> => {
  const merged: Array<DatedChange> = []
  const latest = new Map<string, number>()
  const latestOfGroup = new Map<string | undefined, number>()
  for (const change of [...known, ...told].toSorted((a, b) => a.atMillis - b.atMillis)) {
    const key = JSON.stringify([change.group, change.to, change.term])
    const before = latestOfGroup.get(change.group) ?? -1
    // Who leads already cannot begin to lead: an agent that was away may see it hours later.
    const at = leadsAlready(merged[before], change) ? before : (latest.get(key) ?? -1)
    const same = merged[at]
    if (same !== undefined && (at === before || change.atMillis - same.atMillis <= sameMillis)) {
      merged[at] = { ...change, ...same }
      continue
    }
    latest.set(key, merged.length)
    latestOfGroup.set(change.group, merged.length)
    merged.push(change)
  }
  return withFormerLeaders(merged.slice(-changesMax))
}

/** Not every agent that sees a change learns its term. */
const leadsAlready = (before: DatedChange | undefined, { term, to }: DatedChange): boolean =>
  before?.to === to && (before.term === term || before.term === undefined || term === undefined)

/** Whether both describe the same change, ignoring when it was first seen. */
export const isSameChange = (a: ReadonlyArray<DatedChange>, b: ReadonlyArray<DatedChange>): boolean =>
  a === b || (a.length === b.length && a.every((change, index) => isSame(change, b[index])))

const isSame = (a: DatedChange, b: DatedChange | undefined): boolean =>
  b !== undefined &&
  JSON.stringify([a.group, a.from, a.to, a.term, a.cause]) === JSON.stringify([b.group, b.from, b.to, b.term, b.cause])

/**
 * An agent that misses a short leadership names the leader before it. The leader of the term before is known where
 * another agent saw it.
 */
const withFormerLeaders = (changes: ReadonlyArray<DatedChange>): ReadonlyArray<DatedChange> => {
  const latest = new Map<string | undefined, DatedChange>()
  return changes.map((change) => {
    const former = latest.get(change.group)
    latest.set(change.group, change)
    const isNext = former?.term !== undefined && change.term === former.term + 1
    return isNext && former.to !== change.to ? { ...change, from: former.to } : change
  })
}
