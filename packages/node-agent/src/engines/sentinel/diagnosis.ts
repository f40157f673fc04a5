/** What is known about servers and Sentinels without a network. */
import { Effect, Schema } from "effect"

import type { EngineRules } from "../EngineKind.ts"
import { SentinelInspection, sentinelReading, sentinelRules } from "./driver/sentinel.ts"

/** The rules, and the reading of a recording. */
export const diagnosis: EngineRules = {
  rules: sentinelRules,
  judge: (answers) =>
    Effect.map(Schema.decodeUnknownEffect(Schema.toCodecJson(SentinelInspection))(answers), sentinelReading)
}
