import { emit, type SwimState, type Turn } from "../swimState.ts"
/**
 * Detects that this node is probably the one that is cut off: the last probes of different members failed, and the
 * helpers did not respond either. It then waits one more minimum suspicion timeout before it declares members dead,
 * which avoids a burst of false failures when the network recovers.
 */
import { isPresent } from "../table/memberKey.ts"
import { shownAs } from "../table/memberTable.ts"

/** Rounds that are looked at. */
const roundsMax = 4

/** Notes how a round ended, and whether that changes the answer. */
export const noteOutcome = (turn: Turn, outcome: SwimState["outcomes"][number]): void => {
  const { state } = turn
  // Its target was declared dead meanwhile. With one member fewer, this round alone could count as a majority of failures.
  if (!isPresent(shownAs(state.table, outcome.slot))) return
  state.outcomes.push(outcome)
  if (state.outcomes.length > roundsMax) state.outcomes.shift()
  const isolated = state.options.isolation && seemsIsolated(state)
  if (isolated === state.isolated) return
  state.isolated = isolated
  emit(turn, { _tag: isolated ? "Isolated" : "Reconnected" })
}

const seemsIsolated = ({ awareness, options, outcomes, table }: SwimState): boolean => {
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
