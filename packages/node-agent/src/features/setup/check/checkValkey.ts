/** What `coterie store` and `coterie rebalance` would say about a Valkey or Redis Cluster. It only reads. */
import { Placement, planShards } from "@coterie/rebalancer"
import { Context, Effect, Result } from "effect"

import { fewOf } from "../../../core/listed.ts"
import { planReport } from "../../slots/balance/planReport.ts"
import { primaryNames, renameNodes, renamePlan } from "../../slots/balance/primaryNames.ts"
import { slotPlanning } from "../../slots/balance/slotPlans.ts"
import { clusterFindings } from "../../slots/core/clusterFindings.ts"
import { clusterTable, rowsOf } from "../../slots/core/clusterTable.ts"
import { shardReport } from "../../slots/health/valkeyReport.ts"
import { askServers } from "../../slots/health/watchServers.ts"
import type { Contact } from "../contact/Contact.ts"
import { openValkey, windowSeconds } from "../contact/openValkey.ts"
import type { Findings } from "./CheckReport.ts"

type Valkey = Effect.Success<ReturnType<typeof openValkey>>

/** The servers, their problems, and a plan for the slots. */
export const checkValkey = Effect.fnUntraced(function* (contact: Contact) {
  const valkey = yield* openValkey(contact)
  const { answers, shards } = yield* askServers(valkey.shards, valkey.servers, contact.patience)
  const table = clusterTable({ shards, members: [] }, { drained: [] }, answers)
  const findings = clusterFindings(table)
  // The cluster's word that a server is online, against our own failure to reach it.
  const hidden = table
    .flatMap(rowsOf)
    .filter(({ failure, isOnline }) => isOnline && failure?.isRefusal === false)
  const { plan, unmeasured } = findings.some(({ level }) => level === "outage")
    ? {
        plan: undefined,
        unmeasured: ["the load of the slots, because not every slot has a primary that answers"]
      }
    : yield* measurePlan(valkey)
  return {
    problems: findings.filter(({ level }) => level !== "note").map(({ sentence }) => sentence),
    notes: findings.filter(({ level }) => level === "note").map(({ sentence }) => sentence),
    unmeasured: [
      ...(hidden.length === 0
        ? []
        : [
            `${fewOf(hidden.map(({ address }) => address))}, which the cluster still counts as online; agents too must run where they reach the announced addresses`
          ]),
      ...unmeasured
    ],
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
