/** The Valkey Cluster as `store` shows it and `status` judges it. */
import { Effect } from "effect"

import type { AgentBlocks } from "../../AgentBlocks.ts"
import { decidedAsHeard } from "../drain/Drains.ts"
import { clusterFindings } from "./core/clusterFindings.ts"
import { clusterTable, type ShardRow } from "./core/clusterTable.ts"
import { lostPins } from "./core/slotPins.ts"

/** The shards, which are empty when no server answers, and what is wrong with them. */
export interface ClusterHealth {
  readonly table: ReadonlyArray<ShardRow>
  readonly problems: ReadonlyArray<string>
  readonly notes: ReadonlyArray<string>
  /** Whether slots are without a server, or no server answers. */
  readonly hasOutage: boolean
}

/** Undefined unless this agent has a Valkey Cluster. `survey` says how old the servers' answers may be. */
export const clusterHealth = Effect.fnUntraced(function* (
  blocks: AgentBlocks["Service"],
  survey: "survey" | "recentSurvey" = "survey"
): Effect.fn.Return<ClusterHealth | undefined> {
  const servers = blocks.balance?.servers
  if (servers === undefined) return undefined
  const found = yield* Effect.result(servers[survey])
  if (found._tag === "Failure") {
    const sentence = `${found.failure.message}; start the server, or correct backend.url and its login`
    return { table: [], problems: [sentence], notes: [], hasOutage: true }
  }
  const { answers, shards } = found.success
  const decided = yield* decidedAsHeard(blocks)
  const table = clusterTable({ shards, members: yield* blocks.membership.members }, decided, answers)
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
