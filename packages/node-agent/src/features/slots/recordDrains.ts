/** Keeps the servers that each drain covers up to date among the decisions; `core/shardDrains.ts` says why. */
import { Effect } from "effect"

import type { AgentBlocks } from "../../AgentBlocks.ts"
import { decidedAsHeard } from "../drain/Drains.ts"
import { recordedServers, updatedServers } from "./core/shardDrains.ts"

/** Only the agents' leader writes. Returns whether a record may still change, so that the caller looks again soon. */
export const recordDrains = Effect.fnUntraced(function* (blocks: AgentBlocks["Service"], isLeader: boolean) {
  const { balance, decisions, membership } = blocks
  if (balance === undefined || decisions === undefined) return false
  const before = yield* decidedAsHeard(blocks)
  const open = before.drained.filter((node) => recordedServers(before, node)?.length !== 0)
  if (open.length === 0 || !isLeader) return open.length > 0
  const update = Effect.gen(function* () {
    const topology = { shards: yield* balance.shards, members: yield* membership.members }
    const drains = yield* decidedAsHeard(blocks)
    for (const node of open) {
      const servers = updatedServers(topology, drains, node)
      if (servers !== undefined) yield* decisions.decide({ _tag: "drainServers", node, servers })
    }
  })
  // The next look tries again, and `status` reports servers or voters that do not answer.
  return yield* Effect.as(Effect.ignore(update), true)
})
