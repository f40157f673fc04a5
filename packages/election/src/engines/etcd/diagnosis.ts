/** What is known about etcd without a network. */
import type { Effect, Schema } from "effect"

import type { EngineReading } from "../../EngineReading.ts"
import type { RuleInfo } from "../diagnosis/core/rule.ts"
import { unreadable } from "../raft/core/rules/unreadable.ts"
import { judgeAnswers, type RaftEngine } from "../raft/inspectGroups.ts"
import { etcdRules } from "./core/etcdRules.ts"
import { judgeEtcd } from "./core/judgeEtcd.ts"
import { EtcdSurvey } from "./EtcdSurvey.ts"

/** How the surveys of etcd are saved and judged. */
export const etcdEngine: RaftEngine<EtcdSurvey> = { name: "etcd", Survey: EtcdSurvey, judge: judgeEtcd }

/** The rules of etcd's diagnosis, and the reading for answers that `inspect` gave to `onAnswers`. */
export const etcdDiagnosis = {
  rules: [...etcdRules, unreadable("etcd")] as ReadonlyArray<RuleInfo>,
  judge: (answers: unknown): Effect.Effect<EngineReading, Schema.SchemaError> => judgeAnswers(etcdEngine, answers)
}
