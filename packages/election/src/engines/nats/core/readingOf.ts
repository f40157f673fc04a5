/** Turns the facts of a NATS cluster into a reading. */
import type { EngineReading } from "../../../EngineReading.ts"
import { applyRules } from "../../diagnosis/core/rule.ts"
import type { NatsFacts } from "./facts.ts"
import { groupsOf } from "./groups.ts"
import { natsRules } from "./rules/natsRules.ts"
import { uncheckedOf } from "./unchecked.ts"

export const readingOf = (facts: NatsFacts): EngineReading => {
  const judged = { groups: groupsOf(facts), findings: applyRules(natsRules, facts) }
  return { members: facts.members, ...judged, unchecked: uncheckedOf(facts, judged) }
}
