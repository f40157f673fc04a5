/** Exports metrics about the engine's groups. */
import { Effect, Metric } from "effect"

import { countVoters } from "../../../engines/core/survival.ts"
import { hasProblem, leaderOf, type PolledGroup } from "../../../engines/groups/core/polledGroups.ts"
import type { AgentObservation } from "../../../engines/groups/Observation.ts"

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
  description: "Voters needed for a quorum, in the group that is nearest to losing its majority"
})
const atRisk = Metric.gauge("store_groups_at_risk", {
  description: "Groups that have lost a voter, and that another failure would stop"
})
const allGroups = Metric.gauge("store_groups", { description: "Groups of the engine" })
const ledHere = Metric.gauge("store_groups_led", {
  description: "Groups that the engine node beside this agent leads"
})
const leaderChangesTotal = Metric.counter("store_leader_changes_total", {
  description: "Times that this agent saw another replica lead a group",
  incremental: true
})

/** Returns a function that updates the metrics from a view. It reports nothing if the agent manages no engine. */
export const makeGroupMetrics = () => {
  let lastLeaders = new Map<string, string | undefined>()
  return Effect.fnUntraced(function* (own: AgentObservation | undefined, groups: ReadonlyArray<PolledGroup>) {
    if (own === undefined || (own.groups.length === 0 && own.trouble === undefined)) return
    yield* Metric.update(engineUp, hasProblem(own) ? 0 : 1)
    yield* Metric.update(allGroups, groups.length)
    yield* Metric.update(leaderless, groups.filter(({ leader }) => leader === undefined).length)
    yield* Metric.update(atRisk, groups.filter(isAtRisk).length)
    yield* Metric.update(ledHere, groups.filter((group) => leaderOf(group)?.agents.includes(own.agent) === true).length)

    const changed = groups.filter(
      ({ leader, name }) => leader !== undefined && leader !== (lastLeaders.get(name) ?? leader)
    )
    yield* Metric.update(leaderChangesTotal, changed.length)
    lastLeaders = new Map(groups.map(({ leader, name }) => [name, leader ?? lastLeaders.get(name)]))

    const [worst] = groups.map(countVoters).toSorted((a, b) => a.alive - a.needed - (b.alive - b.needed))
    if (worst === undefined) return
    yield* Metric.update(votersAlive, worst.alive)
    yield* Metric.update(votersNeeded, worst.needed)
  })
}

/** A complete group of one or two voters cannot lose one either, but that is by design. */
const isAtRisk = (group: PolledGroup): boolean => {
  const { alive, needed, voters } = countVoters(group)
  return alive === needed && alive < voters
}
