/** What is known about rqlite without a network. */
import type { Effect, Schema } from "effect"

import type { EngineReading } from "../../EngineReading.ts"
import { judgeAnswers, type RaftEngine } from "../raft/inspectGroups.ts"
import { judgeRqliteSurvey } from "./core/judgeRqlite.ts"
import { RqliteSurvey } from "./RqliteSurvey.ts"

/** How the surveys of rqlite are saved and judged. */
export const rqliteEngine: RaftEngine<RqliteSurvey> = {
  name: "rqlite",
  Survey: RqliteSurvey,
  judge: judgeRqliteSurvey
}

/** The rules of rqlite's diagnosis, and the reading for answers that `inspect` gave to `onAnswers`. */
export const rqliteDiagnosis = {
  rules: [],
  judge: (answers: unknown): Effect.Effect<EngineReading, Schema.SchemaError> =>
    judgeAnswers(rqliteEngine, answers)
}
