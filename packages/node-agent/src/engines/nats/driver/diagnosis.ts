/** The diagnosis of NATS, which needs no network. */
import type { EngineReading } from "@coterie/election"
import { applyRules, type RuleInfo } from "@coterie/election/rules"
import { Effect, Schema } from "effect"

import { factsOf } from "./core/facts.ts"
import { groupsOf } from "./core/groups.ts"
import { natsRules } from "./core/rules/natsRules.ts"
import { uncheckedOf } from "./core/unchecked.ts"
import { NatsSurvey } from "./NatsSurvey.ts"
import { nameOfPeer } from "./peerNames.ts"

/** Turns a survey of a NATS cluster into a reading. */
export const judge = (survey: NatsSurvey): EngineReading => {
  const facts = factsOf(survey, nameOfPeer)
  const judged = { groups: groupsOf(facts), findings: applyRules(natsRules, facts) }
  return { members: facts.members, ...judged, unchecked: uncheckedOf(facts, judged) }
}

/** The rules of NATS, and a function that judges the responses that `inspect` passed to `onAnswers`. */
export const natsDiagnosis: {
  readonly rules: ReadonlyArray<RuleInfo>
  readonly judge: (answers: unknown) => Effect.Effect<EngineReading, Schema.SchemaError>
} = {
  rules: natsRules,
  judge: (answers) => Effect.map(Schema.decodeUnknownEffect(Schema.toCodecJson(NatsSurvey))(answers), judge)
}
