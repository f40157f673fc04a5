/** What is known about a Valkey Cluster without a network. */
import { Effect, Schema } from "effect"

import type { EngineRules } from "../EngineKind.ts"
import { clusterReading, clusterRules, Inspection } from "./driver/valkey.ts"
import { rearrange } from "./health/core/rearrange.ts"

/** The rules, and the reading of a recording. */
export const diagnosis: EngineRules = {
  rules: clusterRules,
  judge: (answers) => Effect.map(Schema.decodeUnknownEffect(Schema.toCodecJson(Inspection))(answers), clusterReading),
  rearrange
}
