/**
 * Detects that this node is probably the one that is cut off: the last probes of different members failed, and the
 * helpers did not respond either. It then waits one more minimum suspicion timeout before it declares members dead,
 * which avoids a burst of false failures when the network recovers.
 */
import { emit, type SwimState, type Step } from "../swimState.ts"
import { isPresent } from "../table/memberKey.ts"
import { reportedAs } from "../table/memberTable.ts"
import type { ProbeOutcome } from "./healthState.ts"

/** How many recent rounds are considered. */
const roundsMax = 4

/** Records how a round ended, and reports when this node becomes isolated or reconnects. */
export const noteOutcome = (step: Step, outcome: ProbeOutcome): void => {
  const { state } = step
  // The target was declared dead during the round. With one member fewer, this failure alone could be a majority.
  if (!isPresent(reportedAs(state.table, outcome.slot))) return
  state.health.outcomes.push(outcome)
  if (state.health.outcomes.length > roundsMax) state.health.outcomes.shift()
  const isolated = state.options.isolation && seemsIsolated(state)
  if (isolated === state.health.isolated) return
  state.health.isolated = isolated
  emit(step, { _tag: isolated ? "Isolated" : "Reconnected" })
}

const seemsIsolated = ({ health: { awareness, outcomes }, options, table }: SwimState): boolean => {
  if (options.awarenessMax > 1 && awareness === options.awarenessMax - 1) return true
  if (!outcomes.some(({ failed }) => failed)) return false
  const rounds = Math.min(roundsMax, table.present - 1)
  const recent = rounds > 0 ? outcomes.slice(-rounds) : []
  if (recent.length < rounds || new Set(recent.map(({ slot }) => slot)).size < rounds) return false
  const failed = recent.filter((outcome) => outcome.failed)
  const expected = failed.reduce((sum, outcome) => sum + outcome.expected, 0)
  const nacks = failed.reduce((sum, outcome) => sum + outcome.nacks, 0)
  return failed.length >= 0.75 * rounds && nacks < expected / 2
}
