/** The Valkey Cluster as `store` shows it and `status` judges it. */
import { Membership } from "@coterie/membership"
import { Effect } from "effect"

import { Overrides } from "../../drain/Overrides.ts"
import { clusterFindings, repeatsRefusal } from "../core/clusterFindings.ts"
import { clusterTable, type ShardRow } from "../core/clusterTable.ts"
import { lostPins } from "../core/slotPins.ts"
import { Slots } from "../Slots.ts"
import { reportSlotMetrics } from "./slotMetrics.ts"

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
  const { answers, shards } = found.success
  const decided = yield* (yield* Overrides).current
  const table = clusterTable({ shards, members: yield* (yield* Membership).members }, decided, answers)
  const findings = clusterFindings(table)
  const pins = lostPins(shards, decided.pins).map(
    ({ node, shard }) =>
      `slot ${shard} is pinned to ${node}, which has left the cluster; coterie unpin slot ${shard} removes the pin`
  )
  return {
    table,
    problems: findings.flatMap(({ level, sentence }) => (level === "note" ? [] : [sentence])),
    notes: [...findings.flatMap(({ level, sentence }) => (level === "note" ? [sentence] : [])), ...pins],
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
  const isNews = moves !== undefined && !repeatsRefusal(table, moves)
  return {
    problems: [...problems, ...(isNews ? [moves] : [])].map(aboutValkey),
    notes: [...notes, ...largeKeys].map(aboutValkey)
  }
})

const aboutValkey = (sentence: string): string => `valkey: ${sentence}`
