/** Declares a member dead when its suspicion times out, at exactly the incarnation that was suspected. */
import { merge } from "../merging/merge.ts"
import type { Step } from "../swimState.ts"
import type { Problem } from "../table/memberTable.ts"

/** Declares the members dead whose suspicion has timed out, and schedules the next verdict. */
export const onVerdictsDue = (step: Step): void => {
  const { nowMillis, state } = step
  state.due.verdicts = Infinity
  if (nowMillis < state.health.verdictsHeldUntilMillis) {
    state.due.verdicts = state.health.verdictsHeldUntilMillis
    return
  }
  for (const problem of state.table.suspicions) {
    const { suspicion } = problem
    if (suspicion === undefined) continue
    if (suspicion.deadlineMillis <= nowMillis && state.health.isolated && !suspicion.extended) {
      suspicion.extended = true
      suspicion.deadlineMillis = nowMillis + suspicion.minMillis
    }
    if (suspicion.deadlineMillis <= nowMillis) condemn(step, problem)
    else state.due.verdicts = Math.min(state.due.verdicts, suspicion.deadlineMillis)
  }
}

const condemn = (step: Step, { fact, suspicion }: Problem): void => {
  if (fact.kind !== "suspect") return
  const by = step.state.self.id
  const evidence = { ...fact.evidence, confirmations: suspicion?.confirmedBy.length ?? 0 }
  merge(step, { ...fact, kind: "dead", by, evidence }, { via: "self", from: by, address: undefined, ageMillis: 0 })
}
