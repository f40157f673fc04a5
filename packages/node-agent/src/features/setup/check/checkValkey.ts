/** What `coterie store` and `coterie rebalance` would say about a Valkey or Redis Cluster. It only reads. */
import { Placement, planShards } from "@coterie/rebalancer"
import { ValkeySurvey } from "@coterie/rebalancer/engine/valkey"
import { Context, Effect, Result } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { fewOf } from "../../../core/listed.ts"
import { clusterReading } from "../../../engines/valkey/health/core/clusterReading.ts"
import { clusterTable } from "../../../engines/valkey/health/core/clusterTable.ts"
import { rearrange } from "../../../engines/valkey/health/core/rearrange.ts"
import { surveyCluster } from "../../../engines/valkey/health/surveyCluster.ts"
import { shardReport } from "../../../engines/valkey/health/valkeyReport.ts"
import { diagnose, sentenceOf } from "../../../runtime/engines/core/diagnose.ts"
import { planReport } from "../../slots/balance/planReport.ts"
import { primaryNames, renameNodes, renamePlan } from "../../slots/balance/primaryNames.ts"
import { slotPlanning } from "../../slots/balance/slotPlans.ts"
import type { Contact } from "../contact/Contact.ts"
import { openValkey, windowSeconds } from "../contact/openValkey.ts"
import type { Findings } from "./CheckReport.ts"

type Valkey = Effect.Success<ReturnType<typeof openValkey>>

/** The servers, their problems, and a plan for the slots. */
export const checkValkey = Effect.fnUntraced(function* (contact: Contact) {
  const valkey = yield* openValkey(contact)
  const survey = yield* Effect.mapError(
    surveyCluster(Context.get(valkey.parts, ValkeySurvey), contact.patience),
    ({ detail }) => new CliFailure({ code: exitCode.unreachable, detail })
  )
  const table = clusterTable(survey)
  const { findings } = diagnose(clusterReading(survey), { rearrange })
  const { plan, unmeasured } = findings.some(({ level }) => level === "outage")
    ? {
        plan: undefined,
        unmeasured: ["the load of the slots, because not every slot has a primary that answers"]
      }
    : yield* measurePlan(valkey)
  return {
    problems: findings.filter(({ level }) => level !== "note").map(sentenceOf),
    notes: findings.filter(({ level }) => level === "note").map(sentenceOf),
    unmeasured,
    groups: [],
    shards: table.map(shardReport),
    plan
  } satisfies Findings
})

const measurePlan = Effect.fnUntraced(function* ({ cluster, parts, shards }: Valkey) {
  const read = yield* Effect.result(Context.get(parts, Placement).read)
  if (Result.isFailure(read))
    return { plan: undefined, unmeasured: [`the load of the slots: ${read.failure.message}`] }
  const names = primaryNames(shards)
  const snapshot = read.success
  const planned = {
    snapshot: renameNodes(snapshot, names),
    plan: renamePlan(planShards(snapshot, slotPlanning), names)
  }
  const keysOnly = yield* cluster.keysOnly ?? Effect.succeed([])
  return {
    plan: { ...planReport(planned), obstacle: yield* cluster.obstacle },
    unmeasured: [
      keysOnly.length === 0
        ? `the load beyond these ${windowSeconds} s; the agents measure it all the time`
        : `processor time and traffic by slot, because cluster-slot-stats-enabled is off on ${fewOf(keysOnly)}; the plan balances keys and memory`
    ]
  }
})
