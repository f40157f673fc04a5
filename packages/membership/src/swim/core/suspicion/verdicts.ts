/** Declares a member dead when its suspicion times out, at exactly the incarnation that was suspected. */
import { merge } from "../merging/merge.ts"
import type { Turn } from "../swimState.ts"
import type { Trouble } from "../table/memberTable.ts"

/** Declares the members dead whose suspicion has timed out, and schedules the next verdict. */
export const onVerdictsDue = (turn: Turn): void => {
  const { nowMillis, state } = turn
  state.due.verdicts = Infinity
  if (nowMillis < state.health.verdictsHeldUntilMillis) {
    state.due.verdicts = state.health.verdictsHeldUntilMillis
    return
  }
  for (const trouble of state.table.suspicions) {
    const { suspicion } = trouble
    if (suspicion === undefined) continue
    if (suspicion.deadlineMillis <= nowMillis && state.health.isolated && !suspicion.extended) {
      suspicion.extended = true
      suspicion.deadlineMillis = nowMillis + suspicion.minMillis
    }
    if (suspicion.deadlineMillis <= nowMillis) condemn(turn, trouble)
    else state.due.verdicts = Math.min(state.due.verdicts, suspicion.deadlineMillis)
  }
}

const condemn = (turn: Turn, { fact, suspicion }: Trouble): void => {
  if (fact.kind !== "suspect") return
  const by = turn.state.self.id
  const evidence = { ...fact.evidence, confirmations: suspicion?.confirmedBy.length ?? 0 }
  merge(turn, { ...fact, kind: "dead", by, evidence }, { via: "self", from: by, address: undefined, ageMillis: 0 })
}
