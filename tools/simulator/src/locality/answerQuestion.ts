/** What an agent's engine and probes answer to its core, in a simulation. */
import type { PlacementEvent, PlacementQuestion } from "@coterie/locality/-/src/placement/core/placementState.ts"
import type { Undated } from "@coterie/membership/internal/core/Undated"

import type { EngineGroup } from "./EngineGroup.ts"

/** An event without its time. */
export type UndatedEvent = Undated<PlacementEvent>

/** The world around one agent at the moment of an answer. */
export interface Surroundings {
  readonly group: EngineGroup
  /** The engine node beside the agent. */
  readonly self: string
  /** Real time, for the engine. */
  readonly nowMillis: number
  /** The agent's own time, for its measurements. */
  readonly agentMillis: number
  /** The fastest probe of a round to another node, in ms; undefined when none came back. */
  readonly probe: (to: string) => number | undefined
}

/** The engine can do everything but measure. */
const abilities = { targeted: true, stepsDown: false, measures: false }

const silent = (operation: string) =>
  ({ _tag: "engineError", operation, kind: "Unavailable", detail: "no answer" }) as const

/** Answers one question as things are now. */
export const answerQuestion = (question: PlacementQuestion, surroundings: Surroundings): UndatedEvent => {
  const { agentMillis, group, nowMillis, probe, self } = surroundings
  const status = group.statusAt(self, nowMillis)
  switch (question._tag) {
    case "List":
      return status === undefined
        ? { _tag: "NotListed", detail: "no answer" }
        : { _tag: "Listed", groups: [group.name] }
    case "Read":
      return status === undefined
        ? { _tag: "EvaluationFailed", group: group.name, reason: silent("status") }
        : { _tag: "Read", reading: { status, abilities } }
    case "Reach":
      return status === undefined
        ? { _tag: "EvaluationFailed", group: group.name, reason: silent("reachability") }
        : { _tag: "Reached", group: group.name, reachability: group.reachability() }
    case "ReadRtts":
      return { _tag: "EngineMeasured", group: group.name, rtts: [] }
    case "Probe": {
      const bestMillis = probe(question.link.to)
      const lost = bestMillis === undefined ? 3 : 0
      return {
        _tag: "Probed",
        link: question.link,
        round: { atMillis: agentMillis, bestMillis, sent: 3, lost }
      }
    }
    case "Confirm": {
      if (status === undefined) return { _tag: "NotConfirmed", group: group.name, reason: silent("status") }
      const probeError = group.down.has(question.target) ? "no answer" : undefined
      return { _tag: "Confirmed", group: group.name, status, probeError }
    }
    case "Transfer": {
      const { from, target, term } = question
      return {
        _tag: "Transferred",
        group: group.name,
        outcome: group.handOver({ from, target, term }, nowMillis)
      }
    }
  }
}
