/** The Valkey Cluster as `store` shows it and `status` judges it. */
import { Membership } from "@coterie/membership"
import { Effect } from "effect"

import { clusterReading } from "../../engines/valkey/health/core/clusterReading.ts"
import { clusterTable, type ShardRow } from "../../engines/valkey/health/core/clusterTable.ts"
import { rearrange } from "../../engines/valkey/health/core/rearrange.ts"
import { reportSlotMetrics } from "../../engines/valkey/health/slotMetrics.ts"
import { diagnose, sentenceOf } from "../../runtime/engines/core/diagnose.ts"
import { Overrides } from "../drain/Overrides.ts"
import { agentMarks } from "./core/agentMarks.ts"
import { repeatsFinding } from "./core/slotDiagnosis.ts"
import { lostPins } from "./core/slotPins.ts"
import { Slots } from "./Slots.ts"

/** The shards, which are empty when no server answers, and what is wrong with them. */
export interface ClusterHealth {
  readonly table: ReadonlyArray<ShardRow>
  readonly problems: ReadonlyArray<string>
  readonly notes: ReadonlyArray<string>
  /** Whether slots are without a server, or no server answers. */
  readonly hasOutage: boolean
}

/** `survey` says how old the servers' answers may be. */
export const clusterHealth = Effect.fnUntraced(function* (
  survey: "survey" | "recentSurvey" = "survey"
): Effect.fn.Return<ClusterHealth | undefined, never, Membership | Overrides | Slots> {
  const { servers } = yield* Slots
  if (servers === undefined) return undefined
  const found = yield* Effect.result(servers[survey])
  if (found._tag === "Failure") {
    const sentence = `${found.failure.message}; ${servers.remedy}`
    return { table: [], problems: [sentence], notes: [], hasOutage: true }
  }
  const { shards } = found.success
  const decided = yield* (yield* Overrides).current
  const marks = agentMarks({ shards, members: yield* (yield* Membership).members }, decided)
  const table = clusterTable(found.success, marks)
  const { findings } = diagnose(clusterReading(found.success, table), { rearrange })
  const pins = lostPins(shards, decided.pins).map(
    ({ node, shard }) =>
      `slot ${shard} is pinned to ${node}, which has left the cluster; coterie unpin slot ${shard} removes the pin`
  )
  return {
    table,
    problems: findings.filter(({ level }) => level !== "note").map(sentenceOf),
    notes: [...findings.filter(({ level }) => level === "note").map(sentenceOf), ...pins],
    hasOutage: findings.some(({ level }) => level === "outage")
  }
})

/** The problems and notes of the cluster and of its moves, for the status. The metrics follow the same reading. */
export const slotFindings = Effect.fnUntraced(function* (survey: "survey" | "recentSurvey") {
  const { hasOutage = false, notes = [], problems = [], table = [] } = (yield* clusterHealth(survey)) ?? {}
  const slots = yield* Slots
  // That no slots move during an outage would only repeat it.
  const [moves, largeKeys] = yield* Effect.all(
    [hasOutage ? Effect.undefined : slots.trouble, slots.largeKeyNotes?.() ?? Effect.succeed([])],
    { concurrency: 2 }
  )
  yield* reportSlotMetrics(table, moves !== undefined)
  const isNews = moves !== undefined && !repeatsFinding(table, moves)
  return {
    problems: [...problems, ...(isNews ? [moves] : [])].map(aboutValkey),
    notes: [...notes, ...largeKeys].map(aboutValkey)
  }
})

const aboutValkey = (sentence: string): string => `valkey: ${sentence}`
