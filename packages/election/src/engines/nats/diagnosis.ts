/** The diagnosis of NATS, which needs no network. */
import { Effect, Schema } from "effect"

import type { EngineReading } from "../../EngineReading.ts"
import type { RuleInfo } from "../diagnosis/core/rule.ts"
import { factsOf } from "./core/facts.ts"
import { readingOf } from "./core/readingOf.ts"
import { natsRules } from "./core/rules/natsRules.ts"
import { NatsSurvey } from "./NatsSurvey.ts"
import { nameOfPeer } from "./peerNames.ts"

/** What a survey means. */
export const judge = (survey: NatsSurvey): EngineReading => readingOf(factsOf(survey, nameOfPeer))

/** The rules of NATS, and the reading for the answers that `inspect` gave to `onAnswers`. */
export const natsDiagnosis: {
  readonly rules: ReadonlyArray<RuleInfo>
  readonly judge: (answers: unknown) => Effect.Effect<EngineReading, Schema.SchemaError>
} = {
  rules: natsRules,
  judge: (answers) => Effect.map(Schema.decodeUnknownEffect(Schema.toCodecJson(NatsSurvey))(answers), judge)
}
