/** What is known about rqlite without a network. */
import type { Effect, Schema } from "effect"

import type { EngineReading } from "../../EngineReading.ts"
import type { RuleInfo } from "../diagnosis/core/rule.ts"
import { unreadable } from "../raft/core/rules/unreadable.ts"
import { judgeAnswers, type RaftEngine } from "../raft/inspectGroups.ts"
import { judgeRqlite } from "./core/judgeRqlite.ts"
import { rqliteRules } from "./core/rqliteRules.ts"
import { RqliteSurvey } from "./RqliteSurvey.ts"

/** How the surveys of rqlite are saved and judged. */
export const rqliteEngine: RaftEngine<RqliteSurvey> = {
  name: "rqlite",
  Survey: RqliteSurvey,
  judge: judgeRqlite
}

/** The rules of rqlite's diagnosis, and the reading for answers that `inspect` gave to `onAnswers`. */
export const rqliteDiagnosis = {
  rules: [...rqliteRules, unreadable("rqlite")] as ReadonlyArray<RuleInfo>,
  judge: (answers: unknown): Effect.Effect<EngineReading, Schema.SchemaError> => judgeAnswers(rqliteEngine, answers)
}
