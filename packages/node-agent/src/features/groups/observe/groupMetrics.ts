/** What alerts on the engine need. */
import { Effect, Metric } from "effect"

import { countVoters } from "../core/groupDiagnosis.ts"
import type { GroupView } from "../core/groupView.ts"
import type { AgentObservation } from "./Observation.ts"

const engineUp = Metric.gauge("store_engine_up", {
  description: "1 while the engine node beside this agent answers"
})
const leaderless = Metric.gauge("store_groups_without_leader", {
  description: "Groups of the engine that have no leader"
})
const votersAlive = Metric.gauge("store_voters_alive", {
  description: "Voters that answer, in the group that is nearest to losing its majority"
})
const votersNeeded = Metric.gauge("store_voters_needed", {
  description: "Voters that this group needs"
})

/** Updates the metrics; nothing where the agent manages no engine. */
export const reportGroupMetrics = Effect.fnUntraced(function* (
  own: AgentObservation | undefined,
  groups: ReadonlyArray<GroupView>
) {
  if (own === undefined || (own.groups.length === 0 && own.trouble === undefined)) return
  const isUp = own.trouble === undefined && own.groups.every(({ trouble }) => trouble === undefined)
  yield* Metric.update(engineUp, isUp ? 1 : 0)
  yield* Metric.update(leaderless, groups.filter(({ leader }) => leader === undefined).length)
  const [worst] = groups.map(countVoters).toSorted((a, b) => a.alive - a.needed - (b.alive - b.needed))
  if (worst === undefined) return
  yield* Metric.update(votersAlive, worst.alive)
  yield* Metric.update(votersNeeded, worst.needed)
})
